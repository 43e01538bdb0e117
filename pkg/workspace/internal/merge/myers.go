package merge

// maxRounds limits a search to diffs of twice as many insertions and deletions. It bounds the time, and beyond it git
// switches to heuristics whose result could differ from ours.
const maxRounds = 256

// point stands for the first x lines of one file and the first y lines of the other. It lies on the diagonal x-y.
type point struct{ x, y int }

// comparison finds a shortest diff with the linear-space algorithm in Myers' "An O(ND) Difference Algorithm and Its
// Variations". Files with repeated lines have many shortest diffs, and the choice affects the result of a merge. Diff
// libraries choose differently from git, which is why none is used here.
type comparison struct {
	a, b []lineID
	// keep is called for every pair of lines that the diff leaves unchanged.
	keep func(point)
}

// compare handles the lines between two points. It reports false if they differ too much.
func (c *comparison) compare(from, to point) bool {
	for from.x < to.x && from.y < to.y && c.a[from.x] == c.b[from.y] {
		c.keep(from)
		from = point{from.x + 1, from.y + 1}
	}
	for from.x < to.x && from.y < to.y && c.a[to.x-1] == c.b[to.y-1] {
		to = point{to.x - 1, to.y - 1}
		c.keep(to)
	}
	if from.x == to.x || from.y == to.y {
		return true
	}
	middle, ok := findMiddle(c.a[from.x:to.x], c.b[from.y:to.y])
	middle = point{from.x + middle.x, from.y + middle.y}
	return ok && c.compare(from, middle) && c.compare(middle, to)
}

// findMiddle searches from both ends of the files, and returns the point where the searches meet. The order in which
// it visits the diagonals selects the same point as git.
func findMiddle(a, b []lineID) (middle point, ok bool) {
	// The backward search counts lines from the ends of the files, so its diagonal delta-k is the forward diagonal k.
	var forward, backward frontier
	delta := len(a) - len(b)
	odd := delta%2 != 0
	for round := 1; round <= maxRounds; round++ {
		for k := round; k >= -round; k -= 2 {
			x := forward.step(round, k)
			for x < len(a) && x-k < len(b) && a[x] == b[x-k] {
				x++
			}
			forward[maxRounds+k] = x
			if odd && backward.reaches(round-1, delta-k, len(a)-x) {
				return point{x, x - k}, true
			}
		}
		for k := -round; k <= round; k += 2 {
			x := backward.step(round, k)
			for x < len(a) && x-k < len(b) && a[len(a)-1-x] == b[len(b)-1-(x-k)] {
				x++
			}
			backward[maxRounds+k] = x
			if !odd && forward.reaches(round, delta-k, len(a)-x) {
				return point{len(a) - x, len(b) - (x - k)}, true
			}
		}
	}
	return point{}, false
}

// frontier holds the largest x that a search has reached on each diagonal k, at the index maxRounds+k.
type frontier [2*maxRounds + 1]int

// step returns the largest x on diagonal k that is one insertion or deletion away from the previous round.
func (f *frontier) step(round, k int) (x int) {
	if k < round {
		x = f[maxRounds+k+1]
	}
	if k > -round {
		x = max(x, f[maxRounds+k-1]+1)
	}
	return x
}

// reaches reports whether the search, after the given round, has got as far as x on diagonal k.
func (f *frontier) reaches(round, k, x int) bool {
	return -round <= k && k <= round && f[maxRounds+k] >= x
}
