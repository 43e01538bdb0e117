package gitpatch

import (
	"bufio"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"slices"
)

const (
	// alphabet has the digits of base 85, as in RFC 1924.
	alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~"
	// lengths has the letters that start a line of 1 to 52 bytes.
	lengths = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

// writeBinary writes the whole new content as a literal. It streams, so a large file is not copied in memory.
func writeBinary(out *bufio.Writer, content []byte) error {
	fmt.Fprintf(out, "GIT binary patch\nliteral %d\n", len(content))
	lines := bufio.NewWriterSize(lineEncoder{out}, 64*len(lengths))
	compressor, err := zlib.NewWriterLevel(lines, zlib.BestSpeed)
	if err != nil {
		return err
	}
	if _, err := compressor.Write(content); err != nil {
		return err
	}
	if err := compressor.Close(); err != nil {
		return err
	}
	if err := lines.Flush(); err != nil {
		return err
	}
	return out.WriteByte('\n')
}

// lineEncoder writes data as lines of base 85. Each line states its length, so any of them may be short.
type lineEncoder struct{ out *bufio.Writer }

func (e lineEncoder) Write(data []byte) (int, error) {
	written := 0
	for chunk := range slices.Chunk(data, len(lengths)) {
		line := append(e.out.AvailableBuffer(), lengths[len(chunk)-1])
		for group := range slices.Chunk(chunk, 4) {
			var padded [4]byte
			copy(padded[:], group)
			value := binary.BigEndian.Uint32(padded[:])
			var digits [5]byte
			for i := len(digits) - 1; i >= 0; i-- {
				digits[i] = alphabet[value%85]
				value /= 85
			}
			line = append(line, digits[:]...)
		}
		if _, err := e.out.Write(append(line, '\n')); err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}
