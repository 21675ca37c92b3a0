# For bright rooms: warm paper, dark ink.
base: light

palette:
  paper: "#fbf6e7"
  paper2: "#f4eedb"
  fold: "#ece4cc"
  line: "#cfc6ab"
  pencil: "#757059"
  ink3: "#5c6156"
  ink2: "#50625f"
  ink: "#26383c"
  black: "#10191b"
  blue: "#2176b5"
  cyan: "#1d7f7a"
  green: "#5f7a00"
  yellow: "#946b00"
  orange: "#b8480f"
  red: "#c62f2a"
  violet: "#5f5fb8"
  magenta: "#b52f78"

slots:
  background: paper
  overlay: paper2
  text: ink
  dim: ink3
  faint: pencil
  accent: blue
  ok: green
  warn: yellow
  bad: red
  border: line
  focus: blue
  title: black
  key: blue
  select: "#dfe7e4"
  selectText: black
  mark: "#e8dff0"
  match: blue
  leader: yellow
  follower: green
  candidate: violet
  learner: cyan
  down: red
  add: green
  delete: red
  change: orange
  header: fold
  headerAttached: "#d7e6da"
  headerAsk: "#f3dfae"
  headerReadOnly: "#e6dcec"
  headerText: ink
  jsonKey: blue
  jsonString: green
  jsonNumber: orange
  jsonLiteral: violet
  jsonPunctuation: pencil
  series1: blue
  series2: ink2

gradients:
  load: ["#93bfdf", blue, "#0f3f66"]
  latency: [green, yellow, red]
  lag: [ink3, yellow, red]
  heat: [fold, "#7fb2d8", "#0f3f66"]
  age: [ink, pencil]
