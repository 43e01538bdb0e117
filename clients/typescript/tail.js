export const keptBytes = 1 << 20;

/** The last MiB of a stream. */
export class Tail {
  #buffer = Buffer.alloc(0);
  #size = 0;
  #total = 0;

  get truncated() {
    return this.#total > keptBytes;
  }

  /** @param {Buffer} data */
  add(data) {
    const piece = data.subarray(-keptBytes);
    this.#total += data.length;
    if (this.#size + piece.length > this.#buffer.length) {
      const kept = this.#kept();
      // It grows to twice the limit, so that most calls move nothing.
      const wanted = Math.min(2 * (kept.length + piece.length), 2 * keptBytes);
      if (wanted > this.#buffer.length) this.#buffer = Buffer.alloc(wanted);
      this.#size = kept.copy(this.#buffer);
    }
    this.#size += piece.copy(this.#buffer, this.#size);
  }

  text() {
    const kept = this.#kept();
    // A full tail may begin with up to three bytes of a character that was cut.
    let start = 0;
    while (kept.length === keptBytes && start < 3 && (kept[start] & 0xc0) === 0x80) start++;
    return kept.toString("utf8", start);
  }

  #kept() {
    return this.#buffer.subarray(Math.max(this.#size - keptBytes, 0), this.#size);
  }
}
