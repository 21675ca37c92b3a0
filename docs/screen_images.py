"""Draws screens with tmux's colour codes as PNG and GIF files, for docs/picture."""

import functools
import itertools
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from PIL import Image, ImageDraw, ImageFont  # type: ignore[import-not-found]

Colour = tuple[int, ...]

CELL_WIDTH, CELL_HEIGHT = 9, 19
FRAME_SECONDS = 0.2
TEXT, BACKGROUND = (212, 212, 212), (18, 18, 20)
FONTS = "/usr/share/fonts/truetype/dejavu/DejaVuSansMono"


class Frame(NamedTuple):
    time: float
    columns: int
    screens: list[str]


def caption_bar(text: str, columns: int) -> str:
    return "\x1b[1;48;2;250;200;90;38;2;18;18;20m" + f" {text}".ljust(columns)


class Cell(NamedTuple):
    character: str
    ink: Colour
    paper: Colour
    is_bold: bool


def rows(screen: str) -> Iterator[list[Cell]]:
    """Reads tmux's colour codes. The console draws with 24-bit colours, and these screens have no wide characters."""
    ink: Colour = TEXT
    paper: Colour = BACKGROUND
    is_bold = is_reversed = False
    for line in screen.split("\n"):
        row = []
        for codes, character in re.findall(r"\x1b\[([\d;]*)m|([^\x1b\x0e\x0f])", line):
            if character:
                colours = (paper, ink) if is_reversed else (ink, paper)
                row.append(Cell(character, *colours, is_bold))
                continue
            numbers = [int(code or 0) for code in codes.split(";")]
            while numbers:
                match numbers.pop(0):
                    case 0:
                        ink, paper, is_bold, is_reversed = TEXT, BACKGROUND, False, False
                    case 1:
                        is_bold = True
                    case 7:
                        is_reversed = True
                    case 38:
                        ink, numbers = tuple(numbers[1:4]), numbers[4:]
                    case 39:
                        ink = TEXT
                    case 48:
                        paper, numbers = tuple(numbers[1:4]), numbers[4:]
                    case 49:
                        paper = BACKGROUND
        yield row


@functools.cache
def tile(cell: Cell) -> Image.Image:
    image = Image.new("RGB", (CELL_WIDTH, CELL_HEIGHT), cell.paper)
    pen = ImageDraw.Draw(image)
    code = ord(cell.character)
    if 0x2581 <= code <= 0x2588:  # Blocks: those of the font leave gaps between rows.
        top = CELL_HEIGHT - round(CELL_HEIGHT * (code - 0x2580) / 8)
        pen.rectangle((0, top, CELL_WIDTH, CELL_HEIGHT), fill=cell.ink)
    else:
        font = ImageFont.truetype(FONTS + ("-Bold.ttf" if cell.is_bold else ".ttf"), 15)
        pen.text((0, 1), cell.character, font=font, fill=cell.ink)
    if 0x2500 <= code < 0x2580 and cell.character != "╎":  # The font's lines are too short, and would look dashed.
        for source, targets in ((3, range(3)), (CELL_HEIGHT - 3, range(CELL_HEIGHT - 2, CELL_HEIGHT))):
            for y in targets:
                image.paste(image.crop((0, source, CELL_WIDTH, source + 1)), (0, y))
    return image


def draw(frame: Frame) -> Image.Image:
    grid = [row for screen in frame.screens for row in rows(screen)]
    image = Image.new("RGB", (frame.columns * CELL_WIDTH, len(grid) * CELL_HEIGHT), BACKGROUND)
    for y, row in enumerate(grid):
        for x, cell in enumerate(row):
            image.paste(tile(cell), (x * CELL_WIDTH, y * CELL_HEIGHT))
    return image


def save_picture(frame: Frame, path: Path) -> None:
    draw(frame).quantize(255, method=Image.Quantize.MAXCOVERAGE).save(path, optimize=True)


def save_film(frames: list[Frame], path: Path) -> None:
    # With one palette, a pixel that does not change keeps its index, and gifsicle leaves it out.
    samples = [draw(frame) for frame in frames[::10]]
    sheet = Image.new("RGB", (samples[0].width, samples[0].height * len(samples)))
    for index, sample in enumerate(samples):
        sheet.paste(sample, (0, index * sample.height))
    palette = sheet.quantize(255, method=Image.Quantize.MAXCOVERAGE)
    images = [draw(frame).quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames]
    seconds = [after.time - frame.time for frame, after in itertools.pairwise(frames)] + [FRAME_SECONDS]
    durations = [round(span * 100) * 10 for span in seconds]
    images[0].save(path, "GIF", save_all=True, append_images=images[1:], duration=durations, loop=0, optimize=False)
    subprocess.run(["gifsicle", "--batch", "-O3", path], check=True)
