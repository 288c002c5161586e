package io.stave.compare.report;

import io.stave.compare.result.Cells;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** Writes the summary page of a run, and a second page with all results and charts. */
public final class Report {
    /** Name of the page. */
    public static final String PAGE = "PERFORMANCE.md";

    /** The page with all results, in the same directory as the charts. */
    private static final String RESULTS = "RESULTS.md";

    private static final String DIRECTORY = "performance";

    private static final int MAX_REASON_LENGTH = 220;

    private final Run run;
    private final Cells cells;
    private final Tables tables;
    private final StringBuilder page = new StringBuilder();

    public Report(Run run) {
        this.run = run;
        cells = new Cells(run);
        tables = new Tables(run, cells);
    }

    /** Writes the page to a directory and the charts to a subdirectory, replacing existing ones. */
    public void write(Path docs) throws IOException {
        Path pictures = Files.createDirectories(docs.resolve(DIRECTORY));
        try (DirectoryStream<Path> old = Files.newDirectoryStream(pictures, "*.svg")) {
            for (Path one : old) {
                Files.delete(one);
            }
        }
        writePage(docs);
        page.setLength(0);
        writeResults(pictures);
    }

    private void writePage(Path docs) throws IOException {
        PageText.introduction(page, run, tables);
        tables.summary(page);
        PageText.losses(page);
        new Losses(run, cells, tables).write(page);
        PageText.reasons(page);
        PageText.commands(page, run, tables);
        Files.writeString(docs.resolve(PAGE), page.toString().strip() + "\n");
    }

    private void writeResults(Path pictures) throws IOException {
        PageText.results(page, run);
        for (Section section : Section.ALL) {
            section(section, pictures);
        }
        growth();
        failures();
        PageText.method(page);
        PageText.machine(page, run);
        PageText.settings(page, run);
        Files.writeString(pictures.resolve(RESULTS), page.toString().strip() + "\n");
    }

    private void section(Section section, Path pictures) throws IOException {
        int start = page.length();
        heading(section.title(), section.text());
        int empty = page.length();
        tables.section(page, section);
        if (page.length() == empty) {
            page.setLength(start);
        } else if (!section.picture().isEmpty()) {
            picture(Workloads.named(section.picture()), pictures);
        }
    }

    private void growth() {
        int start = page.length();
        heading(
                "More keys",
                "The same workloads with more keys. All files are in the page cache; the ratio compares with Stave at the same size.");
        int empty = page.length();
        tables.growth(page);
        if (page.length() == empty) {
            page.setLength(start);
        }
    }

    private void heading(String title, String text) {
        page.append("## ")
                .append(title)
                .append("\n\n")
                .append(Text.wrap(text, ""))
                .append("\n\n");
    }

    private void picture(Workload work, Path pictures) throws IOException {
        List<Cell> usual = cells.of(work.name()).stream()
                .filter(cell -> cell.keys() == tables.usualKeys(tables.values().get(0)))
                .toList();
        if (!usual.isEmpty()) {
            BarChart chart = new Charts(cells, tables).of(work, usual);
            if (!chart.isEmpty()) {
                SvgDrawing.write(chart, pictures.resolve(work.name() + ".svg"));
                page.append("![").append(chart.title()).append("](");
                page.append(work.name()).append(".svg)\n\n");
            }
        }
    }

    /** Lists the stores that failed, with the reasons. */
    private void failures() {
        StringBuilder failures = new StringBuilder();
        for (Measurement one : run.measurements()) {
            if (one.status() != Status.OK && one.status() != Status.SKIPPED) {
                String what = "- " + tables.name(one.peer()) + ", " + one.work() + ", " + tables.size(one.cell())
                        + ", round " + (one.round() + 1) + ": "
                        + one.status().name().toLowerCase(Locale.ROOT) + ", " + plainText(one.reason());
                failures.append(Text.wrap(what, "  ")).append('\n');
            }
        }
        if (!failures.isEmpty()) {
            page.append("## Failures\n\n").append(failures).append('\n');
        }
    }

    private static String plainText(String reason) {
        String text = reason.replaceAll("[|`*<>\\[\\]]", " ").replaceAll("\\s+", " ");
        return text.length() > MAX_REASON_LENGTH ? text.substring(0, MAX_REASON_LENGTH) + "…" : text;
    }
}
