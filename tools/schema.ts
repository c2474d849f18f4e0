// Derives plugin/schema.json from the components' types. `GOLDEN=1 npx mocha test/components/types.test.ts` writes it.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Analyzer, type AnalyzeResult, type PropertyDefinition } from "@pulumi/pulumi/provider/experimental/analyzer";
import { generateSchema } from "@pulumi/pulumi/provider/experimental/schema";
import * as ts from "typescript";
import * as components from "../components";
import manifest from "../package.json";

const root = dirname(__dirname);

/** Reads the arguments and outputs of all exported components with Pulumi's analyzer. This takes several seconds. */
export function analyzeComponents(): AnalyzeResult {
  const classes = Object.entries(components).flatMap(([name, value]) => (typeof value === "function" ? [name] : []));
  const entryPoint = { name: manifest.name, main: "components/index.ts" };
  return new Analyzer(root, manifest.name, entryPoint, new Set(classes)).analyze();
}

/** Returns the package's schema without a version, which the plugin takes from `package.json`. */
export function buildSchema({ components: classes, typeDefinitions, dependencies }: AnalyzeResult): object {
  const clash = Object.keys(typeDefinitions).find((name) => `${name}Args` in typeDefinitions);
  if (clash) throw new Error(`${clash} and ${clash}Args would have the same name in the schema. Rename ${clash}`);
  const interfaces = parseInterfaces();
  const refineAll = (owner: string, properties: Record<string, PropertyDefinition>) => {
    const defaults = documentedDefaults(owner, interfaces);
    return mapValues(properties, (property, name) => refineProperty(name, property, defaults[name]));
  };
  const resources = mapValues(classes, (component, name) => ({
    ...component,
    inputs: refineAll(`${name}Args`, component.inputs),
    outputs: refineAll(name, component.outputs),
  }));
  const types = mapValues(typeDefinitions, (type, name) => ({
    ...type,
    properties: type.properties && refineAll(name, type.properties),
  }));
  const { name, description, license } = manifest;
  const schema = generateSchema(name, "", description, resources, types, dependencies);
  const language = {
    python: { respectSchemaVersion: true, packageName: name.replaceAll("-", "_") },
    // Without `importBasePath`, the generated SDK imports itself by a path that differs from its folder.
    go: { respectSchemaVersion: true, importBasePath: `${name}/sdk/go/datastores` },
  };
  // `optional` is the analyzer's own field; a schema has `required` instead.
  const text = JSON.stringify({ ...schema, version: undefined, license, language }, (key, value: unknown) =>
    key === "optional" && value === true ? undefined : value,
  );
  // The SDK generators append "Args" to the name of each type, which would give `AccessArgsArgs`.
  return JSON.parse(text.replace(/(:index:\w+)Args"/g, '$1"')) as object;
}

/** A property is a secret if its name says that it holds a credential, or if its doc comment ends with "Secret." */
const isSecret = (name: string, description = ""): boolean =>
  /(password|passphrase|privateKey|license|connectionString)s?$/i.test(name) || /(^|\s)Secret\.$/.test(description);

/** Adds what the analyzer does not know: secrets, defaults, and that every number of this package is an integer. */
function refineProperty(name: string, property: PropertyDefinition, defaultValue?: string): PropertyDefinition {
  const paragraphs = [property.description, defaultValue && `Default: ${defaultValue}`].filter(Boolean);
  return {
    ...withIntegers(property),
    ...(paragraphs.length > 0 && { description: paragraphs.join("\n\n") }),
    ...(isSecret(name, property.description) && { secret: true }),
  };
}

const withIntegers = (property: PropertyDefinition): PropertyDefinition => ({
  ...property,
  ...("type" in property && property.type === "number" && { type: "integer" }),
  ...(property.items && { items: withIntegers(property.items) }),
  ...(property.additionalProperties && { additionalProperties: withIntegers(property.additionalProperties) }),
});

function parseInterfaces(): ts.InterfaceDeclaration[] {
  const folder = join(root, "components");
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts"))
    .map((file) => ts.createSourceFile(file, readFileSync(join(folder, file), "utf8"), ts.ScriptTarget.Latest, true))
    .flatMap(({ statements }) => statements.filter(ts.isInterfaceDeclaration));
}

/** Returns the text of the `@default` tags of an interface's own and inherited properties. The analyzer drops tags. */
function documentedDefaults(name: string, interfaces: ts.InterfaceDeclaration[]): Record<string, string | undefined> {
  const declaration = interfaces.find((each) => each.name.text === name);
  if (!declaration) return {};
  const parents = declaration.heritageClauses?.flatMap(({ types }) => types) ?? [];
  const inherited = parents.flatMap(({ expression }) =>
    Object.entries(documentedDefaults(expression.getText(), interfaces)),
  );
  const own = declaration.members.map((member) => {
    const tag = ts.getJSDocTags(member).find(({ tagName }) => tagName.text === "default");
    return [member.name?.getText() ?? "", ts.getTextOfJSDocComment(tag?.comment)] as const;
  });
  return Object.fromEntries([...inherited, ...own]);
}

const mapValues = <From, To>(record: Record<string, From>, map: (value: From, key: string) => To): Record<string, To> =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value, key)]));
