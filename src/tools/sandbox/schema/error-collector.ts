import { type FieldError, invalidValueError } from './field-error.ts';

/** Collects validation errors in the order they are found, without duplicates. */
export class FieldErrorCollector {
  readonly items: FieldError[] = [];
  readonly #messages: string[] = [];
  readonly #seenMessages = new Set<string>();
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Adds an error for the field path `name`. Skips the error if an earlier one has the same message `text`. */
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

  /** Adds an error without a field path. The API server's validator reports some errors that way. */
  addWithoutPath(text: string): void {
    this.add('', text, () => invalidValueError(this.#prefix || '<nil>', '', text));
  }

  /** Discards all errors except the first `count`. */
  truncate(count: number): void {
    this.items.length = count;
    for (const text of this.#messages.splice(count)) this.#seenMessages.delete(text);
  }
}
