/** Reads the declarations of TypeScript modules, with their doc comments. */
import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { type ESTree, parseSync } from 'rolldown/utils'

interface Span {
  readonly start: number
  readonly end: number
}

/** A top-level declaration. */
export interface Declaration {
  readonly name: string
  readonly module: SourceModule
  readonly node: ESTree.Node
  readonly doc: string
}

/** A name that a module imports or re-exports from another module of this project. */
interface Reference {
  readonly path: string
  readonly name: string
}

export interface Export {
  readonly name: string
  readonly isTypeOnly: boolean
}

function namesOf(node: ESTree.Node): readonly string[] {
  if (node.type === 'VariableDeclaration') {
    return node.declarations.flatMap(({ id }) => (id.type === 'Identifier' ? [id.name] : []))
  }
  return 'id' in node && node.id?.type === 'Identifier' ? [node.id.name] : []
}

/** A parsed source file. */
export class SourceModule {
  static readonly #cache = new Map<string, SourceModule>()
  readonly path: string
  readonly exports: Export[] = []
  readonly #text: string
  readonly #comments: readonly (Span & { readonly value: string })[]
  readonly #declarations = new Map<string, Declaration>()
  readonly #references = new Map<string, Reference>()

  private constructor(path: string) {
    this.path = path
    this.#text = readFileSync(path, 'utf8')
    const { program, comments } = parseSync(path, this.#text)
    this.#comments = comments
    for (const statement of program.body) {
      this.#addReferences(statement)
      this.#addDeclarations(statement)
    }
  }

  static load(path: string): SourceModule {
    const module = SourceModule.#cache.get(path) ?? new SourceModule(path)
    SourceModule.#cache.set(path, module)
    return module
  }

  /** The declaration that a name refers to in this module, unless it is outside the project. */
  find(name: string): Declaration | undefined {
    const reference = this.#references.get(name)
    if (reference === undefined) return this.#declarations.get(name)
    return SourceModule.load(reference.path).find(reference.name)
  }

  textOf({ start, end }: Span): string {
    return this.#text.slice(start, end)
  }

  /** The doc comment directly before a node, without its delimiters; empty if there is none. */
  docOf({ start }: Span): string {
    const comment = this.#comments.findLast(({ end }) => end <= start)
    if (comment === undefined || !comment.value.startsWith('*')) return ''
    if (!/^\n? *$/.test(this.#text.slice(comment.end, start))) return ''
    return comment.value.replace(/^ *\* ?/gm, '').trim()
  }

  #addReferences(statement: ESTree.Node): void {
    if (statement.type !== 'ImportDeclaration' && statement.type !== 'ExportNamedDeclaration')
      return
    const source = statement.source?.value ?? ''
    if (!source.startsWith('.')) return
    const path = resolve(dirname(this.path), source.replace(/\.js$/, '.ts'))
    for (const specifier of statement.specifiers) {
      if (specifier.type === 'ImportSpecifier') {
        this.#references.set(specifier.local.name, { path, name: this.textOf(specifier.imported) })
      } else if (specifier.type === 'ExportSpecifier') {
        const name = this.textOf(specifier.exported)
        this.#references.set(name, { path, name: this.textOf(specifier.local) })
        const isTypeList = 'exportKind' in statement && statement.exportKind === 'type'
        this.exports.push({ name, isTypeOnly: isTypeList || specifier.exportKind === 'type' })
      }
    }
  }

  #addDeclarations(statement: ESTree.Node): void {
    const isExported = statement.type === 'ExportNamedDeclaration'
    const node = isExported ? statement.declaration : statement
    if (node === null) return
    for (const name of namesOf(node)) {
      this.#declarations.set(name, { name, module: this, node, doc: this.docOf(statement) })
      if (isExported) this.exports.push({ name, isTypeOnly: node.type.startsWith('TS') })
    }
  }
}
