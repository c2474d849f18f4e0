import unittest

from keys import discard_if_unused

UNUSED = [
    "cluster.json",
    "restic/config",
    "restic/keys/1a",
    "records/catalog/members.json.bin",
    "records/catalog/requests/20270115T000000Z.json.bin",
]


class Listing:
    """A store that has only the names of its objects."""

    def __init__(self, names):
        self.objects = list(names)

    def names(self, _folder):
        return list(self.objects)

    def delete(self, _folder, names):
        self.objects = [name for name in self.objects if name not in names]

    def get(self, path):
        return {} if path.removeprefix("plain:") in self.objects else None


class DiscardIfUnused(unittest.TestCase):
    def test_leaves_only_what_a_new_repository_replaces(self):
        store = Listing(UNUSED)
        self.assertTrue(discard_if_unused(store))
        self.assertEqual(store.objects, ["restic/config", "restic/keys/1a"])

    def test_deletes_nothing_beside_data_backups_logs_or_unknown_files(self):
        for name in ["restic/data/00/00ab", "records/catalog/backups/x.json.bin", "records/logs/s/1.gz.bin", "notes"]:
            store = Listing([*UNUSED, name])
            self.assertFalse(discard_if_unused(store), name)
            self.assertEqual(store.objects, [*UNUSED, name])

    def test_distrusts_a_listing_that_lacks_the_repository(self):
        store = Listing(["cluster.json"])
        self.assertFalse(discard_if_unused(store))
        self.assertEqual(store.objects, ["cluster.json"])
