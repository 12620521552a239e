import { type FieldError, invalidValueError } from './field-error.ts';

/** Mistakes in the order in which they are found, each once. */
export class FieldErrorCollector {
  readonly items: FieldError[] = [];
  readonly #messages: string[] = [];
  readonly #seenMessages = new Set<string>();
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** `text` is what the validator itself says of the place `name`. */
  add(name: string, text: string, buildError: (field: string) => FieldError): void {
    if (this.#seenMessages.has(text)) return;
    this.#seenMessages.add(text);
    this.#messages.push(text);
    const relative = name.startsWith('.') ? name.slice(1) : name;
    this.items.push(buildError([this.#prefix, relative].filter((part) => part !== '').join('.') || '<nil>'));
  }

  addInvalid(name: string, value: unknown, text: string): void {
    this.add(name, text, (field) => invalidValueError(field, value, text));
  }

  /** A mistake of which the validator does not say where it is. */
  addWithoutPath(text: string): void {
    this.add('', text, () => invalidValueError(this.#prefix || '<nil>', '', text));
  }

  /** Forgets what was found since there were so many. */
  truncate(count: number): void {
    this.items.length = count;
    for (const text of this.#messages.splice(count)) this.#seenMessages.delete(text);
  }
}
