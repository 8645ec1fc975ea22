package history

// DefaultMargin is the usual sequencing window, in seconds.
//
// Deprecated: set Config.Margin from the chains' rollup configs.
const DefaultMargin = 12 * 60 * 60
