"""Keys, certificates, and the TLS configurations `server` and `data_channel`."""

import re
import ssl

from ..places import Json
from ..rules import not_imitated, refusal
from . import openssl
from .request import NAMES, STRING, Form, Request

MODES = {"ENABLE": ssl.CERT_NONE, "TRY_VERIFY": ssl.CERT_OPTIONAL, "VERIFY_CA": ssl.CERT_REQUIRED}
DEFAULT_DAYS = "365"


def create_key(request: Request) -> None:
    if request["type"].upper() != "RSA":
        raise not_imitated(f"keys of the type {request['type']}")
    pem = request["pem"] or openssl.must("RSA key", ["genrsa", request["length"]], {})
    request.create("keys", request["name"], openssl.key_of(pem))


def generate(request: Request, signer: Json | None) -> str:
    files = {"-key": request.existing("keys", request["key"])["pem"], "-config": ""}
    if signer:
        files.update({"-CA": signer["pem"], "-CAkey": request.existing("keys", signer["key"])["pem"]})
    extensions = ["basicConstraints=critical,CA:TRUE"] if request["ca"] else []
    extensions += ["=".join(map(request.statement.string, pair.split(" = "))) for pair in request.names("extensions")]
    options = ["-subj", request["subject"], "-days", request["days"] or DEFAULT_DAYS]
    added = [word for extension in extensions for word in ("-addext", extension)]
    return openssl.must("certificate", ["req", "-x509", "-new", *options, *added], files)


def create_certificate(request: Request) -> None:
    signer_name = request["signer"] or request["issuer"]
    signer = request.existing("certificates", signer_name) if signer_name else None
    certificate = openssl.certificate_of(request["pem"] or generate(request, signer))
    if request["key"] and request.existing("keys", request["key"])["modulus"] != certificate["modulus"]:
        raise refusal("certificate-key", key=request["key"])
    if signer and not (signer["ca"] and openssl.is_signed_by(certificate["pem"], signer["pem"])):
        raise refusal("certificate-signer", signer=signer_name)
    links = {"ca": bool(request["ca"]), "key": request["key"] or None, "signer": signer_name or None}
    request.create("certificates", request["name"], {**certificate, **links})


def drop(request: Request) -> None:
    kind = f"{request['kind']}s"
    for name in request.names("names"):
        if not request["optional"] or name in request.catalog[kind]:
            request.existing(kind, name)
            remove(request.catalog, kind, name, bool(request["cascade"]))


def remove(catalog: Json, kind: str, name: str, cascade: bool) -> None:
    link = "key" if kind == "keys" else "signer"
    dependents = [other for other, certificate in catalog["certificates"].items() if certificate[link] == name]
    in_use = any(name in (use["certificate"], *use["cas"]) for use in catalog["tls"].values())
    if (kind == "certificates" and in_use) or (dependents and not cascade):
        raise refusal("still-needed")
    for other in dependents:
        remove(catalog, "certificates", other, cascade)
    catalog[kind].pop(name, None)


def configure(request: Request) -> None:
    use = request.catalog["tls"].get(request["name"])
    if use is None:
        raise not_imitated(f"the TLS configuration {request['name']}")
    for clause in re.finditer(CLAUSE, request["clauses"]):
        certificate, verb, names, mode = clause.groups()
        if certificate:
            use["certificate"] = None if certificate == "null" else certificate
        elif verb:
            kept = [name for name in use["cas"] if name not in names.split(" , ")]
            use["cas"] = kept + (names.split(" , ") if verb == "add" else [])
        else:
            use["mode"] = request.statement.string(mode).upper()
    check_use(request, use)
    if request["name"] == "data_channel" and use["mode"] != "DISABLE":
        check_data_channel(request.catalog, use)


def check_use(request: Request, use: Json) -> None:
    if use["mode"] not in ("DISABLE", *MODES):
        raise not_imitated(f"TLSMODE '{use['mode']}'")
    has_key = use["certificate"] and request.existing("certificates", use["certificate"])["key"]
    are_authorities = all(request.existing("certificates", name)["ca"] for name in use["cas"])
    if (
        not are_authorities
        or (use["mode"] != "DISABLE" and not has_key)
        or ("VERIFY" in use["mode"] and not use["cas"])
    ):
        raise refusal("tls-incomplete", name=request["name"], mode=use["mode"])


def check_data_channel(catalog: Json, use: Json) -> None:
    if not catalog["spread_encryption"]:
        raise refusal("spread-first")
    certificate = catalog["certificates"][use["certificate"]]
    if not certificate["between_nodes"] or not certificate["signer"]:
        raise refusal("data-channel-certificate", name=use["certificate"])


def server_context(catalog: Json) -> ssl.SSLContext | None:
    use, certificates = catalog["tls"]["server"], catalog["certificates"]
    if use["mode"] == "DISABLE":
        return None
    chain = [certificates[use["certificate"]]]
    while chain[-1]["signer"]:
        chain.append(certificates[chain[-1]["signer"]])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with openssl.in_memory("\n".join(part["pem"] for part in [catalog["keys"][chain[0]["key"]], *chain])) as file:
        context.load_cert_chain(file)
    for name in use["cas"]:
        context.load_verify_locations(cadata=certificates[name]["pem"])
    context.verify_mode = MODES[use["mode"]]
    return context


def network_report(catalog: Json) -> str:
    mode = catalog["tls"]["data_channel"]["mode"]
    return "\n".join(
        [
            "Spread security details:",
            f"* EncryptSpreadComm = [{catalog['parameters'].get('EncryptSpreadComm', '')}]",
            f"Spread encryption is {'enabled' if catalog['spread_encryption'] else 'disabled'}",
            "Data Channel security details:",
            f"TLS Configuration 'data_channel' TLSMODE is {mode}",
            f"TLS on the data channel is {'disabled' if mode == 'DISABLE' else 'enabled'}",
        ]
    )


CLAUSE = rf" certificate (\w+)| (add|remove) ca certificates ({NAMES})| tlsmode ({STRING})"
PAIR = rf"{STRING} = {STRING}"
FORMS: list[Form] = [
    (
        rf"create key (?P<name>\w+) type (?P<type>{STRING}) (?:length (?P<length>2048|3072|4096)|as (?P<pem>{STRING}))",
        "CREATE KEY",
        create_key,
    ),
    (
        rf"create (?P<ca>ca )?certificate (?P<name>\w+) (?:as (?P<pem>{STRING})(?: signed by (?P<issuer>\w+))?"
        rf"|subject (?P<subject>{STRING})(?: signed by (?P<signer>\w+))?(?: valid for (?P<days>\d+))?"
        rf"(?: extensions (?P<extensions>{PAIR}(?: , {PAIR})*))?)(?: key (?P<key>\w+))?",
        "CREATE CERTIFICATE",
        create_certificate,
    ),
    (rf"drop (?P<kind>key) (?P<optional>if exists )?(?P<names>{NAMES})(?P<cascade> cascade)?", "DROP KEY", drop),
    (
        rf"drop (?P<kind>certificate) (?P<optional>if exists )?(?P<names>{NAMES})(?P<cascade> cascade)?",
        "DROP CERTIFICATE",
        drop,
    ),
    (rf"alter tls configuration (?P<name>\w+)(?P<clauses>(?:{CLAUSE})+)", "ALTER TLS CONFIGURATION", configure),
]
