# The default theme. Copy it to ~/.config/quarterdeck/themes/NAME.yaml to make your own; `:theme NAME` switches.
#
# palette    names for colours
# slots      what is drawn → a palette name, "#rrggbb", or default (the terminal's own colour); left out: as in the base
# gradients  from calm to alarming, two or more colours
base: dark

palette:
  deck: "#11151b"
  deck2: "#171d25"
  bar: "#1b2430"
  line: "#3a4452"
  ash: "#767f8e"
  slate: "#7d93ab"
  fog: "#8a94a3"
  mist: "#a2abb9"
  foam: "#d5dae2"
  white: "#f0f4f9"
  sky: "#5fb3e4"
  sea: "#4f9fd0"
  moss: "#83c092"
  sand: "#e3b65f"
  brass: "#f2cf63"
  coral: "#ec6a66"
  lilac: "#c79bf0"
  teal: "#6fc3c9"

slots:
  background: deck
  overlay: deck2
  text: foam
  dim: mist
  faint: ash
  accent: sky
  ok: moss
  warn: sand
  bad: coral
  border: line
  focus: sky
  title: white
  key: sky
  select: "#22303f"
  selectText: white
  mark: "#33304a"
  match: sky
  leader: brass
  follower: moss
  candidate: lilac
  learner: teal
  down: coral
  add: moss
  delete: coral
  change: sand
  header: bar
  headerAttached: "#14322f"
  headerAsk: "#3a2f17"
  headerReadOnly: "#2b2738"
  headerText: foam
  jsonKey: "#7fb7e0"
  jsonString: "#9ccb97"
  jsonNumber: sand
  jsonLiteral: lilac
  jsonPunctuation: fog
  series1: sea
  series2: slate

gradients:
  load: ["#2f6f99", sky, "#bfe3f7"]
  latency: [moss, sand, coral]
  lag: [mist, sand, coral]
  heat: ["#1b2a3a", "#2f6f99", "#bfe3f7"]
  age: [foam, ash]
