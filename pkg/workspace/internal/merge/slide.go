package merge

// slide moves every run of changed lines to where git puts it. A run can move if the line that it gives up equals the
// line that it takes over, as with the closing brace of an added function. It goes to the last position that is
// opposite a change in the other file, or else as far down as possible.
func slide(lines []lineID, changed, otherChanged []bool) {
	// opposite[n] reports whether the other file has a change after its first n unchanged lines.
	opposite := make([]bool, len(otherChanged))
	kept := 0
	for _, isChanged := range otherChanged {
		if isChanged {
			opposite[kept] = true
		} else {
			kept++
		}
	}

	r := run{lines: lines, changed: changed}
	for r.start < len(lines) {
		r.grow()
		if r.start < r.end {
			r.settle(opposite)
		}
		r.end++
		r.start = r.end
		r.keptAbove++
	}
}

// run is a range of changed lines.
type run struct {
	lines      []lineID
	changed    []bool
	start, end int
	// keptAbove is the number of unchanged lines before start.
	keptAbove int
}

func (r *run) settle(opposite []bool) {
	var canAlign bool
	// A run that joins another one may be able to move further.
	for size := 0; size != r.end-r.start; {
		size = r.end - r.start
		for r.start > 0 && r.lines[r.start-1] == r.lines[r.end-1] {
			r.up()
		}
		canAlign = opposite[r.keptAbove]
		for r.end < len(r.lines) && r.lines[r.start] == r.lines[r.end] {
			r.down()
			canAlign = canAlign || opposite[r.keptAbove]
		}
	}
	for canAlign && !opposite[r.keptAbove] {
		r.up()
	}
}

func (r *run) up() {
	r.start--
	r.end--
	r.changed[r.start] = true
	r.changed[r.end] = false
	r.keptAbove--
	r.grow()
}

func (r *run) down() {
	r.changed[r.start] = false
	r.changed[r.end] = true
	r.start++
	r.end++
	r.keptAbove++
	r.grow()
}

// grow joins the run with the changed lines next to it.
func (r *run) grow() {
	for r.start > 0 && r.changed[r.start-1] {
		r.start--
	}
	for r.changed[r.end] {
		r.end++
	}
}
