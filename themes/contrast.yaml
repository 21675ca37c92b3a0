# The highest contrast: black, white, and few strong colours that differ in lightness too, so that none is told by hue alone.
base: dark

palette:
  black: "#000000"
  white: "#ffffff"
  grey: "#c0c0c0"
  dark: "#8c8c8c"
  yellow: "#ffdd00"
  cyan: "#5ce1ff"
  green: "#7dff8a"
  red: "#ff7b7b"
  violet: "#d9a8ff"

slots:
  background: black
  overlay: "#161616"
  text: white
  dim: grey
  faint: dark
  accent: cyan
  ok: green
  warn: yellow
  bad: red
  border: dark
  focus: cyan
  title: white
  key: cyan
  select: "#1f4a66"
  selectText: white
  mark: "#4a2f66"
  match: cyan
  leader: yellow
  follower: white
  candidate: violet
  learner: cyan
  down: red
  add: green
  delete: red
  change: yellow
  header: "#2a2a2a"
  headerAttached: "#004d40"
  headerAsk: "#665200"
  headerReadOnly: "#3d2466"
  headerText: white
  jsonKey: cyan
  jsonString: white
  jsonNumber: yellow
  jsonLiteral: violet
  jsonPunctuation: grey
  series1: cyan
  series2: grey

gradients:
  load: [cyan, white]
  latency: [green, yellow, red]
  lag: [grey, yellow, red]
  heat: ["#1f4a66", cyan, white]
  age: [white, dark]
