package snapshot

var (
	LoadBlock     = loadBlock
	ReadPage      = readPage
	DecodePage    = decodePage
	NewCheckpoint = newCheckpoint
	Pruned        = pruned
)

func (c *checkpoint) Parts() any { return c.parts.Header() }
func (c *checkpoint) Votes() any { return c.votes.ToProto() }
