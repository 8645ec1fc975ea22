version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - errcheck
    - errorlint
    - copyloopvar
    - govet
    - ineffassign
    - misspell
    - nilerr
    - revive
    - staticcheck
    - testifylint
    - unconvert
    - unparam
    - unused
    - usetesting
  settings:
    govet:
      enable:
        - copylocks
        - lostcancel
        - nilness
    # Rules that a reader gains from. Names that programs outside of the repository use stay.
    revive:
      rules:
        - name: package-comments
        - name: exported # methods are explained by their interface, constants and errors by what they mean
          arguments: [disableChecksOnMethods, disableChecksOnConstants, disableChecksOnVariables]
        - name: blank-imports
        - name: context-as-argument # but for the test
          arguments: [{allowTypesBefore: "*testing.T,testing.TB,require.TestingT"}]
        - name: context-keys-type
        - name: dot-imports
        - name: duplicated-imports
        - name: early-return
        - name: empty-block
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: increment-decrement
        - name: indent-error-flow
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: redundant-import-alias
        - name: string-of-int
        - name: superfluous-else
        - name: time-equal
        - name: time-naming
        - name: unconditional-recursion
        - name: unexported-return
        - name: unnecessary-stmt
        - name: unreachable-code
        - name: use-any
        - name: useless-break
        - name: var-declaration
        - name: var-naming
        - name: waitgroup-by-value
    staticcheck:
      checks:
        - all
        - "-ST1000" # these six are off by default; revive checks names and comments
        - "-ST1003"
        - "-ST1016"
        - "-ST1020"
        - "-ST1021"
        - "-ST1022"
        - "-S1011" # these five are slow: they analyse the code of every dependency
        - "-SA4017"
        - "-SA4018"
        - "-SA4023"
        - "-SA5012"
    testifylint:
      disable:
        - float-compare # what is exact is compared exactly, and the rest with InDelta
      expected-actual:
        pattern: ^(want|expected)$ # variables, not a result's field of that name
  exclusions:
    # Close and the like, where nothing is left to be done about an error.
    presets:
      - std-error-handling
    rules:
      # The race detector and the assertions are what a test is checked by.
      - path: _test\.go
        linters: [errcheck]
formatters:
  enable:
    - gofmt
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
