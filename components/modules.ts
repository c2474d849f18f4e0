import type * as pulumi from "@pulumi/pulumi";

/** A file of a module. */
export interface ModuleFileArgs {
  /** The file's text. Pass a secret to keep it out of previews and to encrypt it in the state. */
  content: pulumi.Input<string>;
  /**
   * The permissions, as octal digits.
   *
   * @default `"0644"`
   */
  mode?: string;
  /**
   * The owner, as `USER` or `USER:GROUP`.
   *
   * @default `"root"`
   */
  owner?: string;
}

/** Software or settings for the members' systems. A member gets the packages, then the files, and then runs the script. */
export interface ModuleArgs {
  /**
   * The names of Debian packages. They stay installed when the module is removed.
   *
   * @default `[]`
   */
  packages?: string[];
  /**
   * The files, by absolute path. A file that is removed from here is deleted, or gets its original content back.
   *
   * @default `{}`
   */
  files?: Record<string, ModuleFileArgs>;
  /**
   * A script that runs as root after every change of the module, and must be safe to repeat. Without a `#!` line, it
   * runs in Bash with `set -euo pipefail`. It gets the variables `MEMBER_NAME` and `MEMBER_ADDRESS`.
   *
   * @default None.
   */
  script?: pulumi.Input<string>;
  /**
   * A script that runs when the module is removed, before its files are.
   *
   * @default None.
   */
  removeScript?: pulumi.Input<string>;
  /**
   * The names of the members that get the module.
   *
   * @default All members.
   */
  members?: string[];
}
