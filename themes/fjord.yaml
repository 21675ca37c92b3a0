# Cool and low in contrast, after the northern palettes.
base: dark

palette:
  night: "#2b303b"
  night2: "#323845"
  night3: "#3b4252"
  fog: "#4c566a"
  grey: "#8f9bb1"
  snow: "#d8dee9"
  bright: "#eceff4"
  frost: "#88c0d0"
  blue: "#81a1c1"
  deep: "#5e81ac"
  mint: "#8fbcbb"
  green: "#a3be8c"
  yellow: "#ebcb8b"
  orange: "#d08770"
  red: "#dc828b"
  purple: "#b48ead"

slots:
  background: night
  overlay: night2
  text: snow
  dim: "#b0bacb"
  faint: "#8d99ae"
  accent: frost
  ok: green
  warn: yellow
  bad: red
  border: fog
  focus: frost
  title: bright
  key: frost
  select: "#3f4a5d"
  selectText: bright
  mark: "#453f57"
  match: frost
  leader: yellow
  follower: green
  candidate: purple
  learner: mint
  down: red
  add: green
  delete: red
  change: orange
  header: night3
  headerAttached: "#2f4a4a"
  headerAsk: "#50452f"
  headerReadOnly: "#433c52"
  headerText: snow
  jsonKey: blue
  jsonString: green
  jsonNumber: orange
  jsonLiteral: purple
  jsonPunctuation: grey
  series1: blue
  series2: grey

gradients:
  load: [deep, frost, bright]
  latency: [green, yellow, red]
  lag: [grey, yellow, red]
  heat: [night3, deep, frost]
  age: [snow, fog]
