use std::ops::Range;
use std::path::Path;

use anyhow::{Result, anyhow, ensure};
use plotters::prelude::*;

use super::measurements::latency::sizes;
use super::{Figures, Who};

const SIZE_PIXELS: (u32, u32) = (820, 480);
const CURVES: [(Who, &str, RGBColor); 4] = [
    (Who::Java, "Hadoop 3.4.3", RGBColor(200, 80, 40)),
    (Who::Ours, "journalnode", RGBColor(30, 110, 180)),
    (Who::Bare, "bare server", RGBColor(90, 160, 90)),
    (Who::Floor, "write + fdatasync only", RGBColor(120, 120, 120)),
];
/// The factor by which the axes extend beyond the outermost values.
const MARGIN: f64 = 1.3;

/// Draws the median round trip against the batch size as a log-log plot in SVG.
pub fn plot(figures: &Figures, file: &Path) -> Result<()> {
    let curves = CURVES.map(|(who, name, color)| (points(figures, who), name, color));
    let all: Vec<_> = curves.iter().flat_map(|(points, ..)| points.iter().copied()).collect();
    ensure!(!all.is_empty(), "cannot draw the plot: the latency section was not measured");
    let (x, y) = (range(all.iter().map(|point| point.0)), range(all.iter().map(|point| point.1)));
    draw(&curves, x, y, file).map_err(|error| anyhow!("draw {}: {error}", file.display()))
}

/// A curve's points, its name and its colour.
type Curve = (Vec<(f64, f64)>, &'static str, RGBColor);

fn points(figures: &Figures, who: Who) -> Vec<(f64, f64)> {
    let point = |(bytes, key)| (bytes as f64, figures.series(key, who).median());
    sizes().map(point).filter(|(_, time)| time.is_finite()).collect()
}

fn range(values: impl Iterator<Item = f64> + Clone) -> Range<f64> {
    let least = values.clone().fold(f64::INFINITY, f64::min);
    let most = values.fold(0.0, f64::max);
    least / MARGIN..most * MARGIN
}

fn draw(
    curves: &[Curve],
    x: Range<f64>,
    y: Range<f64>,
    file: &Path,
) -> Result<(), Box<dyn std::error::Error>> {
    let area = SVGBackend::new(file, SIZE_PIXELS).into_drawing_area();
    area.fill(&WHITE)?;
    let mut chart = ChartBuilder::on(&area)
        .caption("journal(): median round trip by batch size", ("sans-serif", 18))
        .margin(12)
        .x_label_area_size(40)
        .y_label_area_size(70)
        .build_cartesian_2d(x.log_scale(), y.log_scale())?;
    chart
        .configure_mesh()
        .x_desc("batch size")
        .y_desc("µs")
        .x_label_formatter(&|bytes| bytes_label(*bytes))
        .y_label_formatter(&|micros| micros_label(*micros))
        .light_line_style(BLACK.mix(0.05))
        .draw()?;
    for (points, name, color) in curves {
        let line = ShapeStyle::from(color).stroke_width(2);
        chart
            .draw_series(LineSeries::new(points.iter().copied(), line).point_size(4))?
            .label(*name)
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 20, y)], line));
    }
    chart
        .configure_series_labels()
        .position(SeriesLabelPosition::UpperLeft)
        .background_style(WHITE)
        .border_style(BLACK.mix(0.3))
        .draw()?;
    Ok(area.present()?)
}

/// Labels only 1, 2 and 5 times a power of ten, because other labels would overlap.
fn micros_label(micros: f64) -> String {
    let text = format!("{micros:.0}");
    if text.starts_with(['1', '2', '5']) { text } else { String::new() }
}

fn bytes_label(bytes: f64) -> String {
    match bytes {
        mega if mega >= 1e6 => format!("{} MB", mega / 1e6),
        kilo if kilo >= 1e3 => format!("{} KB", kilo / 1e3),
        few => format!("{few} B"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_measured_server_gets_a_curve() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("plot.svg");
        let mut figures = Figures::default();
        for (bytes, key) in sizes() {
            figures.add(key, Who::Java, 200.0 + bytes as f64 / 100.0);
            figures.add(key, Who::Ours, 100.0 + bytes as f64 / 100.0);
        }
        plot(&figures, &file).unwrap();
        let svg = std::fs::read_to_string(&file).unwrap();
        assert!(svg.starts_with("<svg") && svg.contains("journalnode") && svg.contains("1 MB"));
    }

    #[test]
    fn axis_labels_do_not_overlap() {
        let shown = [100.0, 200.0, 300.0, 500.0, 900.0, 1000.0].map(micros_label);
        assert_eq!(shown, ["100", "200", "", "500", "", "1000"]);
    }

    #[test]
    fn nothing_is_plotted_without_measurements() {
        let file = Path::new("/nonexistent/plot.svg");
        assert!(plot(&Figures::default(), file).unwrap_err().to_string().contains("latency"));
    }
}
