package merge

import (
	"math/bits"
	"slices"
)

// removed is the position of a line that a version does not keep.
const removed = -1

// align returns the position in side of every line of base, followed by len(side) for the end of the file. It fails if
// the files differ too much.
func align(base, side []lineID) (positions []int, ok bool) {
	var prefix, suffix int
	shorter := min(len(base), len(side))
	for prefix < shorter && base[prefix] == side[prefix] {
		prefix++
	}
	for prefix+suffix < shorter && base[len(base)-1-suffix] == side[len(side)-1-suffix] {
		suffix++
	}
	baseIndexes := candidates(base, side, prefix, len(base)-suffix)
	sideIndexes := candidates(side, base, prefix, len(side)-suffix)
	baseChanged := markChanged(len(base), prefix, len(base)-suffix)
	sideChanged := markChanged(len(side), prefix, len(side)-suffix)
	c := comparison{
		a: pick(base, baseIndexes),
		b: pick(side, sideIndexes),
		keep: func(p point) {
			baseChanged[baseIndexes[p.x]] = false
			sideChanged[sideIndexes[p.y]] = false
		},
	}
	if !c.compare(point{}, point{len(c.a), len(c.b)}) {
		return nil, false
	}
	slide(base, baseChanged, sideChanged)
	slide(side, sideChanged, baseChanged)
	return pair(baseChanged, sideChanged), true
}

// candidates returns the indexes from start to end of the lines that may be matched with a line of other. Like git, it
// leaves out a frequent line, such as a blank one, if most lines around it are missing from other.
func candidates(lines, other []lineID, start, end int) []int {
	const window = 100
	occurrences := map[lineID]int{}
	for _, id := range other {
		occurrences[id]++
	}
	counts := make([]int, end-start)
	for i := range counts {
		counts[i] = occurrences[lines[start+i]]
	}
	// This is the square root of the file's length, rounded up to a power of two.
	threshold := min(1<<((bits.Len(uint(len(lines)))+1)/2), 1024)

	// scan counts the lines from i on in one direction, up to the first that is neither missing nor frequent.
	scan := func(i, direction int) (missing, frequent int) {
		for j := i; j >= max(0, i-window) && j <= min(len(counts)-1, i+window); j += direction {
			switch {
			case counts[j] == 0:
				missing++
			case counts[j] >= threshold:
				frequent++
			default:
				return missing, frequent
			}
		}
		return missing, frequent
	}
	indexes := make([]int, 0, len(counts))
	for i, count := range counts {
		if count == 0 {
			continue
		}
		missingAbove, frequentAbove := scan(i, -1)
		missingBelow, frequentBelow := scan(i, +1)
		if missingAbove == 0 || missingBelow == 0 || missingAbove+missingBelow <= 3*(frequentAbove+frequentBelow) {
			indexes = append(indexes, start+i)
		}
	}
	return indexes
}

func pick(lines []lineID, indexes []int) []lineID {
	picked := make([]lineID, len(indexes))
	for i, index := range indexes {
		picked[i] = lines[index]
	}
	return picked
}

// markChanged returns a flag for every line, set from start to end. An extra unset flag marks the end of the file.
func markChanged(length, start, end int) []bool {
	changed := make([]bool, length+1)
	for i := start; i < end; i++ {
		changed[i] = true
	}
	return changed
}

// pair matches the unchanged lines of two files in order.
func pair(baseChanged, sideChanged []bool) []int {
	positions := slices.Repeat([]int{removed}, len(baseChanged))
	next := 0
	for i, changed := range baseChanged {
		if !changed {
			positions[i] = next + slices.Index(sideChanged[next:], false)
			next = positions[i] + 1
		}
	}
	return positions
}
