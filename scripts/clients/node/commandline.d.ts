// The types of commandline.js, for the programs that are type-checked.

export interface Options {
  'bootstrap-server': string
  topic: string
  group: string
  records: number
  session: number
  protocol: string
  mechanism: string
  password: string
  user?: string
  static?: string
}

export class Member {
  constructor(o: Options)
  done: Promise<unknown>
  now(partitions: string[]): void
  revoked(): void
  record(partition: number, offset: bigint, value: string): boolean
  committed(): void
  code(): number
}

export function library(name: string): any
export function version(name: string): string
export function say(...words: unknown[]): void
export function complain(error: unknown): void
export function records(o: Options): AsyncGenerator<{ key: string, value: string, partition: number }[]>
export function run(
  name: string, version: string, lacks: Record<string, string>, verbs: Record<string, (o: Options) => Promise<number>>
): Promise<void>
