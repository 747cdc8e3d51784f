package repair

import (
	"fmt"
	"math"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/shard"
)

// Kind is the kind of a question.
type Kind uint8

// The kinds of questions.
const (
	Sums   Kind = 1 + iota // sums of digests, by group of partitions
	Leaves                 // digests by partition and window
	Pieces                 // digests of the pieces of one window, over all partitions of the question
	Series                 // digests of the series of one window
	Copied                 // the partitions that the answering node has copied in full from the asker
)

// Question is a request from one node to a peer about its data.
type Question struct {
	Kind  Kind
	From  string // id of the asking node
	Epoch uint64 // of the asking node's ring
	Parts *shard.Set
	// Mint and Maxt (ms) select the windows that start in [Mint, Maxt). For Pieces they select
	// samples. For Series, Mint is the window.
	Mint, Maxt int64
	Cut        int64 // Sums: windows from here on are summed separately
	// Shift is for Sums: partitions that differ only in so many low bits form a group. 12 puts all
	// partitions in one group.
	Shift uint8
	Fresh bool      // Sums: the answer may not come from a cache
	After series.ID // Series: the answer begins after this series
}

// Answer describes the data of the answering node. Fields of other kinds are empty.
type Answer struct {
	Kind    Kind
	Epoch   uint64        // of the answering node's ring
	Deletes series.Digest // of the delete records that it has applied
	Oldest  int64         // ms; retention may have dropped older samples

	// Cold covers the windows before Question.Cut, Hot the others. Both are sorted by group and
	// have no empty groups.
	Cold, Hot []Sum
	Leaves    []shard.Leaf          // sorted
	Upto      int                   // Leaves: the answer covers the partitions below; 4096 means all
	Pieces    []Piece               // all of the window, in order
	Series    []series.SeriesDigest // by ID
	More      bool                  // Series: there are more after the last one
	// Done is for Copied: the partitions of the question that the answering node has copied in full
	// from the asker.
	Done *shard.Set
	// Gained is for Copied: the answering node has copied all that it gains in the change of this
	// epoch.
	Gained bool
}

// Sum is the sum of the digests of a group of partitions.
type Sum struct {
	Group  uint16
	Digest series.Digest
}

// Piece describes the samples in pieceMillis of time: their number, and the low half of their
// digest.
type Piece struct {
	Samples uint64
	Digest  uint64
}

const (
	pieceMillis = 30_000
	maxPieces   = shard.WindowMillis / pieceMillis
	groupShift  = 6  // there are 64 groups of 64 partitions
	rootShift   = 12 // all partitions are one group
	maxLeaves   = 1 << 17
	maxSeries   = 1 << 16 // in an answer
	maxFrom     = 128     // bytes of a node's id
	noLimit     = math.MaxInt64
)

// check reports why a question from a peer cannot be answered.
func (q *Question) check() error {
	switch {
	case q.Kind < Sums || q.Kind > Copied:
		return fmt.Errorf("kind %d is unknown", q.Kind)
	case q.Mint > q.Cut || q.Cut > q.Maxt:
		return fmt.Errorf("the times %d, %d and %d are not in order", q.Mint, q.Cut, q.Maxt)
	case q.Shift > rootShift:
		return fmt.Errorf("there are no groups of 2^%d partitions", q.Shift)
	case (q.Kind == Pieces || q.Kind == Series) && shard.Window(q.Mint) != q.Mint:
		return fmt.Errorf("%d is not the start of a window", q.Mint)
	case q.Kind == Pieces && uint64(q.Maxt-q.Mint) > shard.WindowMillis:
		return fmt.Errorf("from %d to %d is more than a window", q.Mint, q.Maxt)
	}
	return nil
}

// pieces returns the number of pieces in the time range of a question.
func (q *Question) pieces() int { return int((q.Maxt - q.Mint + pieceMillis - 1) / pieceMillis) }

// end returns the end of a window. It does not overflow for the last window of all.
func end(window int64) int64 {
	if window > math.MaxInt64-shard.WindowMillis {
		return math.MaxInt64
	}
	return window + shard.WindowMillis
}
