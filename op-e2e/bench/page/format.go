package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
)

// none stands for what was not measured.
const none = "–"

// number has two significant digits: even those differ between rounds.
func number(v float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 1, 64), 64)
	return grouped(rounded)
}

var thousands = regexp.MustCompile(`^(\d+)(\d{3})`)

func grouped(v float64) string {
	text := strconv.FormatFloat(v, 'f', -1, 64)
	for thousands.MatchString(text) {
		text = thousands.ReplaceAllString(text, "$1,$2")
	}
	return text
}

// spread is the median, and the range if a round is more than a tenth away from it.
func spread(v bench.Values) string {
	if len(v) == 0 {
		return none
	}
	least, median, most := slices.Min(v), v.Median(), slices.Max(v)
	if max(most-median, median-least) <= median/10 {
		return number(median)
	}
	return fmt.Sprintf("%s (%s to %s)", number(median), number(least), number(most))
}

// ratio is that of the medians, with two digits.
func ratio(of, to bench.Values) string {
	if len(of) == 0 || to.Median() == 0 {
		return none
	}
	r := of.Median() / to.Median()
	if r >= 0.995 {
		return fmt.Sprintf("%.1f", r)
	}
	return fmt.Sprintf("%.2f", r)
}

func percentiles(p50, p99 float64) string {
	if p50 == 0 {
		return none
	}
	return number(p50) + " / " + number(p99)
}

// table leaves out rows that have nothing but their name. It is empty if all are so.
func table(rows [][]string, header ...string) string {
	rows = slices.DeleteFunc(rows, func(row []string) bool {
		return !slices.ContainsFunc(row[1:], func(cell string) bool { return cell != none })
	})
	if len(rows) == 0 {
		return ""
	}
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	text := line(header) + strings.Repeat("|---", len(header)) + "|\n"
	for _, row := range rows {
		text += line(row)
	}
	return text
}
