export const keptBytes = 64 << 20;

/** The end of a stream. */
export class Tail {
  #buffer = Buffer.alloc(0);
  #size = 0;
  #total = 0;
  #limit;

  constructor(limit = keptBytes) {
    this.#limit = limit;
  }

  get truncated() {
    return this.#total > this.#limit;
  }

  /** @param {Buffer} data */
  add(data) {
    const piece = data.subarray(-this.#limit);
    this.#total += data.length;
    if (this.#size + piece.length > this.#buffer.length) {
      const kept = this.#kept();
      // It grows to twice the limit, so that most calls move nothing.
      const wanted = Math.min(2 * (kept.length + piece.length), 2 * this.#limit);
      if (wanted > this.#buffer.length) this.#buffer = Buffer.alloc(wanted);
      this.#size = kept.copy(this.#buffer);
    }
    this.#size += piece.copy(this.#buffer, this.#size);
  }

  text() {
    const kept = this.#kept();
    // A full tail may begin with up to three bytes of a character that was cut.
    let start = 0;
    while (kept.length === this.#limit && start < 3 && (kept[start] & 0xc0) === 0x80) start++;
    return kept.toString("utf8", start);
  }

  #kept() {
    return this.#buffer.subarray(Math.max(this.#size - this.#limit, 0), this.#size);
  }
}
