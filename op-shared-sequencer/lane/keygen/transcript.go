package keygen

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/drand/kyber"
	"github.com/drand/kyber/share/dkg"
	"github.com/drand/kyber/sign/schnorr"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// This file reads a run's messages as kyber's types. Who speaks follows from a message's signature, and to whom from the
// place in it. So kyber sees nothing that its members would judge in different ways.

// about yields what was said in a phase about each part.
func (r *Run) about(p Phase) iter.Seq2[uint32, []byte] {
	return func(yield func(uint32, []byte) bool) {
		for _, m := range r.in(p) {
			for i, part := range r.partsOf(int(m.From)) {
				if !yield(uint32(part), m.Parts[i]) {
					return
				}
			}
		}
	}
}

// proofText is what a part signs to prove that it knows a secret. Without such proofs a member could join with another's key,
// and take its place. Or it could deal last, with a commitment that cancels the others', and so choose the set's key.
func (r *Run) proofText(p Phase, part uint32) []byte {
	return append(r.ID.Bytes(), byte(p), byte(part))
}

// nodes returns the parts that have joined, each with another key.
func (r *Run) nodes() (nodes []dkg.Node) {
	seen := map[string]bool{}
	for part, b := range r.about(Join) {
		if len(b) != joinSize {
			continue
		}
		key, raw := new(point), b[:p256.PointSize]
		if !seen[string(raw)] && key.UnmarshalBinary(raw) == nil && schnorr.Verify(suite{}, key, r.proofText(Join, part), b[p256.PointSize:]) == nil {
			seen[string(raw)] = true
			nodes = append(nodes, dkg.Node{Index: part, Public: key})
		}
	}
	return nodes
}

// dealers returns those of the nodes that have something to deal.
func (r *Run) dealers(nodes []dkg.Node) []dkg.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n dkg.Node) bool { return r.Before != nil && r.Before.holder(int(r.Owners[n.Index])) == nil })
}

func among(nodes []dkg.Node, part uint32) bool {
	return slices.ContainsFunc(nodes, func(n dkg.Node) bool { return n.Index == part })
}

func writePoints(points []kyber.Point) (out []byte) {
	for _, p := range points {
		out = append(out, pointOf(p).Bytes()...)
	}
	return out
}

// readPoints returns nil if one is no point.
func readPoints(data []byte) (out []kyber.Point) {
	for b := range slices.Chunk(data, p256.PointSize) {
		p := new(point)
		if p.UnmarshalBinary(b) != nil {
			return nil
		}
		out = append(out, p)
	}
	return out
}

// writeDeal returns the proof of the first commitment, the commitments, and a place for each part's value.
func (r *Run) writeDeal(b *dkg.DealBundle, proof []byte) []byte {
	values := make([]byte, len(r.Owners)*dealSize)
	for _, d := range b.Deals {
		copy(values[d.ShareIndex*dealSize:], d.EncryptedShare)
	}
	return slices.Concat(proof, writePoints(b.Public), values)
}

// deals has a bundle for each dealer. One without commitments has kyber put the dealer out.
func (r *Run) deals(nodes []dkg.Node) (out []*dkg.DealBundle) {
	said, keySize := maps.Collect(r.about(Deal)), int(r.Threshold)*p256.PointSize
	for _, dealer := range r.dealers(nodes) {
		bundle := &dkg.DealBundle{DealerIndex: dealer.Index, SessionID: r.ID[:]}
		if b := said[dealer.Index]; len(b) == r.dealBytes() {
			proof, b := b[:proofSize], b[proofSize:]
			if public := readPoints(b[:keySize]); public != nil && schnorr.Verify(suite{}, public[0], r.proofText(Deal, dealer.Index), proof) == nil {
				bundle.Public = public
			}
			for _, n := range nodes {
				bundle.Deals = append(bundle.Deals, dkg.Deal{ShareIndex: n.Index, EncryptedShare: b[keySize:][n.Index*dealSize:][:dealSize]})
			}
		}
		out = append(out, bundle)
	}
	return out
}

// writeComplaints returns a byte for each dealer.
func writeComplaints(b *dkg.ResponseBundle) (out []byte) {
	if b != nil {
		for _, c := range b.Responses {
			out = append(out, byte(c.DealerIndex))
		}
	}
	return out
}

func (r *Run) complaints(nodes []dkg.Node) (out []*dkg.ResponseBundle) {
	for part, b := range r.about(Complain) {
		bundle := &dkg.ResponseBundle{ShareIndex: part, SessionID: r.ID[:]}
		for _, dealer := range r.dealers(nodes) {
			if slices.Contains(b, byte(dealer.Index)) {
				bundle.Responses = append(bundle.Responses, dkg.Response{DealerIndex: dealer.Index, Status: dkg.Complaint})
			}
		}
		if len(bundle.Responses) > 0 && among(nodes, part) {
			out = append(out, bundle)
		}
	}
	return out
}

// writeJustification returns a part and its value for each complaint.
func writeJustification(b *dkg.JustificationBundle) (out []byte) {
	if b != nil {
		slices.SortFunc(b.Justifications, func(x, y dkg.Justification) int { return cmp.Compare(x.ShareIndex, y.ShareIndex) })
		for _, j := range b.Justifications {
			out = append(append(out, byte(j.ShareIndex)), scalarOf(j.Share).Bytes()...)
		}
	}
	return out
}

func (r *Run) justifications(nodes []dkg.Node) (out []*dkg.JustificationBundle) {
	for part, b := range r.about(Justify) {
		bundle := &dkg.JustificationBundle{DealerIndex: part, SessionID: r.ID[:]}
		for j := range slices.Chunk(b, 1+p256.ScalarSize) {
			if value := new(scalar); value.UnmarshalBinary(j[1:]) == nil && among(nodes, uint32(j[0])) {
				bundle.Justifications = append(bundle.Justifications, dkg.Justification{ShareIndex: uint32(j[0]), Share: value})
			}
		}
		if among(r.dealers(nodes), part) {
			out = append(out, bundle)
		}
	}
	return out
}
