package gossip

import (
	"errors"
	"fmt"
)

// SketchFormat is the first byte of a sketch. No measure begins with it, as that is an RLP list. So one handler takes both.
const SketchFormat = 1

// KindOfMeasure is Sketch for a sketch, and otherwise Measure. Earlier releases drop the first kind, but would disconnect from who
// sends its content as the second.
func KindOfMeasure(data []byte) Kind {
	if len(data) > 0 && data[0] == SketchFormat {
		return Sketch
	}
	return Measure
}

// MeasureRows are the rows of measures and of their sketches. Followers get neither.
func MeasureRows(take func(data []byte) error, welcome func() [][]byte) []Row {
	if take == nil {
		take = func([]byte) error { return fmt.Errorf("%w: measures are not taken here", ErrNotNow) }
	}
	takeMeasure := func(data []byte) error {
		if KindOfMeasure(data) != Measure {
			return fmt.Errorf("%w: a sketch in place of a measure", ErrGarbage)
		}
		return take(data)
	}
	takeSketch := func(data []byte) error {
		if KindOfMeasure(data) != Sketch {
			return fmt.Errorf("%w: a sketch of a later format", ErrNotNow)
		}
		err := take(data)
		if err != nil && !errors.Is(err, ErrKnown) { // who passes a sketch on cannot check it
			return fmt.Errorf("%w: %w", ErrNotNow, err)
		}
		return err
	}
	return []Row{
		{Kind: Sketch, Flooded: true, Handle: Content(takeSketch)},
		{Kind: Measure, Flooded: true, Handle: Content(takeMeasure), Welcome: welcome},
	}
}
