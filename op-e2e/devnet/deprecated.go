package devnet

import (
	"os"
)

// OperatorLog opens the log file of an operator's process, and returns its log level.
//
// Deprecated: RunOperator opens the file itself.
func OperatorLog(root string, index int) (file *os.File, level string, err error) {
	p, err := readPlan(root, index)
	if err != nil {
		return nil, "", err
	}
	file, err = os.OpenFile(p.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	return file, p.LogLevel, err
}
