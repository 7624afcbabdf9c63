# SPDX-License-Identifier: MIT
"""Draws the stages of box.py as stacked bars."""
COLORS = {"OS image": "#0072b2", "downloads": "#56b4e9", "bootstrap or join": "#cc79a7", "OS and containerd": "#999999",
          "container images": "#e69f00", "control plane": "#d55e00", "pod network": "#009e73", "CoreDNS": "#f0e442"}
LEFT, WIDTH, ROW = 220, 560, 34


def draw(bars):
    """bars maps a label to the seconds of each stage, in their order. Returns an SVG document."""
    scale, parts = WIDTH / max(sum(stages.values()) for stages in bars.values()), []
    for row, (label, stages) in enumerate(bars.items()):
        left, top = LEFT, 12 + row * ROW
        parts.append(f'<text x="{LEFT - 8}" y="{top + 17}" text-anchor="end">{label}</text>')
        for stage, seconds in stages.items():
            parts.append(f'<rect x="{left:.0f}" y="{top}" width="{seconds * scale:.0f}" height="24" fill="{COLORS[stage]}" stroke="#fff">'
                         f"<title>{stage}: {seconds:.1f} s</title></rect>")
            left += seconds * scale
        parts.append(f'<text x="{left + 6:.0f}" y="{top + 17}">{sum(stages.values()):.0f} s</text>')
    bottom = 20 + len(bars) * ROW
    for number, (stage, color) in enumerate(COLORS.items()):
        left, top = LEFT + number % 4 * 150, bottom + number // 4 * 22
        parts.append(f'<rect x="{left}" y="{top}" width="12" height="12" fill="{color}"/><text x="{left + 18}" y="{top + 11}">{stage}</text>')
    size = f'width="{LEFT + WIDTH + 50}" height="{bottom + 50}"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="13">', f'<rect {size} fill="#fff"/>', *parts, "</svg>\n"])
