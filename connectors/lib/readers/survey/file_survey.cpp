// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/file_survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>

#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/parquet_reader.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"
#include "connectors/lib/readers/survey/csv_layout.hpp"
#include "connectors/lib/readers/survey/first_row_header.hpp"
#include "connectors/lib/readers/survey/line_batch.hpp"

namespace sluice::readers {
namespace {

constexpr std::uint64_t kSampledJsonRows = 100;
constexpr std::size_t kRecordBytesPerStep = 2 << 20;

// The first bad row might be valid in one of these styles.
struct DoubtfulQuoting : std::exception {
  explicit DoubtfulQuoting(std::vector<QuoteStyle> others) : styles(std::move(others)) {}
  std::vector<QuoteStyle> styles;
};

std::vector<QuoteStyle> styles_for_row(const RowSplitter& splitter, const CsvLayout& layout) {
  const std::string row = fmt::format("{0}{1}{0}", layout.delimiter, splitter.text());
  const auto contains = [&](char first, char second) { return row.find(std::string{first, second}) != std::string::npos; };
  std::vector<QuoteStyle> styles;
  if (splitter.fault() == RowSplitter::Fault::kSeveralRows || splitter.fault() == RowSplitter::Fault::kEncoding) return styles;
  if (contains('\\', '"')) styles.push_back(QuoteStyle::kEscapedQuotes);
  if (contains('\\', layout.delimiter)) styles.push_back(QuoteStyle::kEscapes);
  if (contains(layout.delimiter, '\'') && contains('\'', layout.delimiter)) styles.push_back(QuoteStyle::kApostrophes);
  if ((layout.delimiter < ' ' || layout.delimiter == '|') && contains(layout.delimiter, '"')) styles.push_back(QuoteStyle::kUnquoted);
  return styles;
}

std::vector<Choice> choices_for_row(RowSplitter::Fault fault, const ChosenLayout& chosen) {
  using enum RowSplitter::Fault;
  const Choice unquoted{"quotes are ordinary characters in this file", {"csv.quoting=none"}};
  if (fault == kWidth) return chosen.other_headers;
  if (fault == kShifted) return {{"the surplus fields are only padding", {delimiter_option(chosen.layout.delimiter)}}};
  if (fault == kEncoding) return encoding_choices();
  if (fault == kOddQuote) return {{"such cells should keep all their quotes", {"csv.quoting=double"}}};
  if (fault == kSeveralRows) return {unquoted, {"the lines are one cell", {"csv.quoting=double"}}};
  return fault == kTooWide ? std::vector<Choice>() : std::vector{unquoted};
}

}  // namespace

class FilePass final : private Consumer {
 public:
  FilePass(const SurveyInput& input, const SurveyRules& rules, const Assumptions& assumed, Recognised& recognised, SurveyedColumns& columns)
      : input_(input),
        rules_(rules),
        options_(rules.options),
        assumed_(assumed),
        recognised_(recognised),
        columns_(columns),
        extension_(input.is_csv ? ".csv" : format_extension(input.name)),
        place_{.file = &input.shown},
        file_{.layout = {.encoding = options_.lines.encoding}} {}

  // Finds the format and the layout.
  void begin() {
    if (input_.sheet) return begin_sheet();
    if (options_.format == FileFormat::kParquet ||
        (is_named_parquet(options_, input_.name) && input_.read(0, std::min<std::uint64_t>(4, input_.size)) == "PAR1")) {
      return read_parquet();
    }
    InputBytes& bytes = bytes_.emplace(input_);
    !bytes.is_compressed() && is_parquet(options_, input_.name, bytes.head(), {}) ? read_parquet() : read_stream(bytes);
  }

  // Returns false after the last row.
  bool read_rows() {
    if (records_) return read_records();
    if (has_json_lines_) return read_json_lines(*lines_);
    try {
      return csv_ && !rules_.reads_sample && read_batches(*csv_);
    } catch (const Problem&) {
      if (!rules_.is_simple) throw;
    } catch (const std::system_error&) {
      throw;
    } catch (const std::runtime_error&) {
      if (!rules_.is_simple) throw;  // the rows before a damaged end are still read
    }
    return false;
  }

  SurveyedFile end() {
    if (csv_) end_rows();
    if (lines_ && lines_->is_western()) {
      file_.layout.encoding = "windows-1252";
      file_.notes.emplace_back("The text is not UTF-8, and is read as Windows-1252.");
    }
    file_.layout.has_bad_rows = file_.bad_rows > 0;
    return std::move(file_);
  }

 private:
  [[nodiscard]] bool is_named_json() const { return is_json_extension(extension_); }

  void read_stream(InputBytes& bytes) {
    const bool is_auto = options_.format == FileFormat::kAuto;
    const auto detect = [&](std::string_view extension) {
      return detect_kind({.head = bytes.head(),
                          .encoding = options_.lines.encoding,
                          .complete = true,
                          .extension = extension,
                          .has_list = !options_.record_list().empty()},
                         configured_kind(options_));
    };
    const bool is_raw = options_.allows_binary || (options_.lines.encoding == "binary" && options_.format != FileFormat::kCsv);
    if (is_raw || options_.multiline.enabled()) {
      file_.is_tabular = false;
      return;
    }
    Kind kind = options_.format == FileFormat::kAvro ? Kind::kAvro : detect(is_auto ? std::string_view(extension_) : "");
    recognised_.kind = kind;
    const bool goes_by_content = is_auto && kind == Kind::kLines && !is_named_json() && extension_ != ".log";
    if (goes_by_content) kind = detect(".json");
    if (kind == Kind::kAvro) return begin_records(kind);
    const bool may_be_document = kind == Kind::kJson || (is_auto && kind == Kind::kLines && (goes_by_content || extension_ == ".json"));
    if (may_be_document && choose_record_list(kind == Kind::kJson)) kind = Kind::kJson;
    if (kind == Kind::kJson) return begin_records(kind);
    InputLines& lines =
        lines_.emplace(bytes, options_, assumed_.guesses_encoding, kind != Kind::kCsv && options_.long_line == LongLine::kSkip);
    const std::string head = kind == Kind::kLines ? decode_text(bytes.head(), options_.lines.encoding) : "";
    const std::size_t start = head.find_first_not_of(" \t\r\n");
    if (kind == Kind::kLines &&
        (start == std::string::npos || head[start] == '{' || (is_named_json() && head.find("\n{") != std::string::npos))) {
      has_json_lines_ = true;
    } else if (kind == Kind::kCsv || goes_by_content) {
      rules_.is_simple ? find_first_row(lines) : choose_layout(lines, kind == Kind::kCsv);
    } else {
      file_.is_tabular = false;
    }
  }

  // Returns true if the rows are in a member of the document. The search moves the input's buffer, so the bytes start again.
  bool choose_record_list(bool is_indented) {
    file_.layout.array_field = options_.record_list();
    if (input_.is_continuation || !options_.array_field.empty() || !is_json_object(bytes_->head(), options_.lines.encoding)) return false;
    const RecordList& list = recognised_.list = find_record_list(input_, is_indented);
    if (!list.choices.empty()) throw Problem(0, "the document has several lists of objects", list.choices);
    bytes_.emplace(input_);
    if (!list.note.empty()) file_.notes.push_back(list.note);
    file_.layout.array_field = list.member;
    return !file_.layout.array_field.empty();
  }

  void begin_sheet() {
    InputLines& lines = lines_.emplace(bytes_.emplace(input_), options_, /*guesses_encoding=*/false, /*skips_long_lines=*/false);
    const ChosenLayout chosen = choose_sheet_layout(*input_.sheet, lines, options_.csv, rules_.expected);
    file_.layout.is_sheet = true;
    file_.notes = input_.sheet->notes;
    begin_rows(chosen);
    sheet_.emplace(*input_.sheet, chosen.layout.names);
    const std::string odd_rows = note_on_odd_rows(*input_.sheet, chosen);
    if (!odd_rows.empty()) file_.notes.push_back(odd_rows);
    doubts_last_rows_ = odd_rows.empty() && !input_.sheet->has_chosen_end;
    for (std::size_t i = 0; i < std::min(csv_->surveys.size(), input_.sheet->columns.size()); ++i) {
      const SheetFacts::Column& stored = input_.sheet->columns[i];
      csv_->surveys[i].add_sheet(stored.has_fraction);
      if (stored.text_row > chosen.layout.top_lines) csv_->surveys[i].add_stored_text(stored.text, {&input_.shown, stored.text_row});
    }
  }

  [[nodiscard]] bool wants_rows() const { return file_.is_tabular && (!rules_.reads_sample || file_.rows < kSampledJsonRows); }

  void reject(const std::string& cause, std::vector<Choice> choices) {
    if (!rules_.keeps_bad_rows || assumed_.style) throw Problem(place_.line, cause, std::move(choices), /*of_one_row=*/true);
    ++file_.bad_rows;
  }

  void describe(std::string_view description) {
    const TableSchema table = parse_table_schema(description);
    file_.table = table.name;
    columns_.width_min = std::min(columns_.width_min, table.columns.size());
    for (const TableColumn& column : table.columns) {
      const std::size_t index = columns_.index_of(column.name);
      columns_.surveys[index].add(column.type);
    }
  }

  void read_parquet() {
    recognised_.kind = Kind::kParquet;
    file_.layout.format = FileFormat::kParquet;
    const auto read_at = [&](std::uint64_t offset, char* out, std::size_t size) {
      for (std::size_t done = 0; done < size;) done += input_.read(offset + done, size - done).copy(out + done, size - done);
    };
    parquet::FileReader reader(read_at, input_.size, 0, input_.partitions);
    file_.rows = reader.count_rows();
    if (reader.load()) describe(reader.table_schema());
  }

  void begin_records(Kind kind) {
    record_options_ = options_;
    record_options_.format = file_.layout.format = kind == Kind::kJson ? FileFormat::kJsonValues : FileFormat::kAvro;
    record_options_.array_field = file_.layout.array_field;
    records_.emplace(record_options_, input_.name);
  }

  bool read_records() {
    try {
      std::size_t done = 0;
      for (std::string_view chunk = bytes_->next(); !chunk.empty(); chunk = bytes_->next()) {
        records_->feed(chunk);
        if (records_->drain(*this) != Step::kMore) return false;
        done += chunk.size();
        if (done >= kRecordBytesPerStep) return true;
      }
      (void)records_->flush({.end = true, .groups = true}, *this);
    } catch (const JsonEncodingError& error) {
      throw Problem(0, error.problem(), encoding_choices());
    } catch (const ReadError&) {
      if (extension_ != ".log") throw;
      file_.is_tabular = false;
    }
    return false;
  }

  bool consume(const Record& record) override {
    place_.line = file_.rows + 1;
    if (!record.table_schema.empty()) {
      if (file_.rows == 0) describe(record.table_schema);
    } else if (record.text.starts_with('{')) {
      add_object(parse_json_row(document_, record.text));
    } else if (file_.rows == 0) {
      file_.is_tabular = false;
    } else {
      place_.line = 0;
      reject(fmt::format("row {} is not a JSON object", file_.rows + 1), {});
    }
    ++file_.rows;
    return wants_rows();
  }

  bool read_json_lines(InputLines& lines) {
    for (const std::uint64_t end = lines.end_offset() + kRecordBytesPerStep; lines.end_offset() < end;) {
      if (!wants_rows() || !lines.next()) return false;
      if (trim_cell(lines.text).empty()) continue;
      place_.line = lines.number;
      ++file_.rows;
      try {
        add_object(parse_json_row(document_, lines.text));
      } catch (const BadRow& error) {
        // A log may mix JSON with other lines.
        file_.is_tabular = options_.format != FileFormat::kAuto || rules_.keeps_bad_rows || (extension_ != ".log" && extension_ != ".txt");
        if (file_.is_tabular) reject(error.what(), lines.is_valid ? std::vector<Choice>() : encoding_choices());
      }
    }
    return true;
  }

  void add_object(JsonValue row) {
    // Most rows have their members in the same order.
    std::size_t index = 0;
    std::size_t width = 0;
    for (const JsonValue member : row) {
      ++width;
      if (index >= columns_.names.size() || columns_.names[index] != member.key()) index = columns_.index_of(member.key());
      columns_.surveys[index++].add(member, place_);
      if (index <= CsvParser::kFieldsMax) continue;
      throw Problem(place_.line, fmt::format("the rows have more than {} different field names, and each would be a column; "
                                             "nest the varying fields in one object",
                                             CsvParser::kFieldsMax));
    }
    columns_.width_min = std::min(columns_.width_min, width);
  }

  void find_first_row(InputLines& lines) {
    FirstRowHeader header(options_.csv, assumed_.has_one_column);
    while (!header.is_found() && lines.next()) header.add_line(lines.text, lines.crlf);
    header.require_header();
    lines.may_continue = rules_.may_continue;
    if (header.is_found()) begin_rows({.layout = header.layout()});
  }

  void choose_layout(InputLines& lines, bool is_certain) {
    lines.may_continue = rules_.may_continue;
    const std::vector<SampleLine>& head = lines.sample(options_.csv.header_line);
    const LayoutQuestion question{head, lines.has_ended(), options_.csv, extension_, rules_.expected, assumed_.style, is_certain};
    const CsvSample sample = choose_dialect(question);
    recognised_.may_become_table = lines.has_ended() && (head.empty() || is_lone_header(sample));
    const bool is_described = options_.csv.delimiter != "auto" || options_.csv.header_line > 0 || !options_.csv.columns.empty();
    const bool has_expected_column = !sample.rows.empty() && std::ranges::count(rules_.expected, sample.rows.front().text) > 0;
    file_.is_tabular = is_certain || is_described || has_expected_column || is_tabular(sample);
    if (!file_.is_tabular) return;
    const ChosenLayout chosen = choose_header(question, sample);
    const bool has_names = (chosen.has_header && !chosen.is_header_assumed) || !options_.csv.columns.empty();
    recognised_.is_evident_table = has_names && is_tabular(sample);
    begin_rows(chosen);
  }

  void begin_rows(const ChosenLayout& chosen) {
    file_.layout.format = FileFormat::kCsv;
    const CsvLayout& layout = file_.layout.csv = chosen.layout;
    file_.has_header = chosen.has_header;
    recognised_.kind = Kind::kCsv;
    if (!input_.sheet) note_dialect(layout);
    file_.notes.insert(file_.notes.end(), chosen.notes.begin(), chosen.notes.end());
    // The columns are added only afterwards, because the last ones may have neither a name nor a value.
    std::vector<ColumnSurvey> surveys(layout.names.size(), ColumnSurvey(rules_.is_simple));
    const bool ignores_case = options_.csv.columns.empty();
    for (std::size_t i = 0; i < surveys.size(); ++i) {
      if (columns_.exact.contains(layout.names[i]) || (ignores_case && columns_.folded.contains(folded_name(layout.names[i]))))
        surveys[i] = columns_.surveys[columns_.index_of(layout.names[i], ignores_case)];
    }
    if (options_.csv.null_values.empty()) std::ranges::for_each(surveys, &ColumnSurvey::allow_missing_words);
    csv_.emplace(chosen, std::move(surveys), options_.csv);
  }

  void end_rows() {
    CsvPass& pass = *csv_;
    if (pass.null_rows > 0) file_.notes.push_back(fmt::format("Rows whose cells are all empty are loaded too ({}).", pass.null_rows));
    if (pass.total_line > 0 && doubts_last_rows_)
      file_.notes.push_back(fmt::format("Line {} is loaded as a row, although it looks like a total.", pass.total_line));
    file_.end_offset = lines_->end_offset();
    if (pass.splitter.is_open()) file_.open_line = place_.line;
    CsvLayout& layout = file_.layout.csv;
    layout.names.resize(pass.width);
    if (file_.rows > 0) columns_.width_min = std::min(columns_.width_min, layout.names.size());
    for (std::size_t i = 0; i < layout.names.size(); ++i) {
      const std::size_t index = columns_.index_of(layout.names[i], options_.csv.columns.empty());
      columns_.surveys[index] = std::move(pass.surveys[i]);
      if (sheet_) columns_.of_sheets[index].add(sheet_->column(i));
      layout.names[i] = columns_.names[index];
    }
  }

  void note_dialect(const CsvLayout& layout) {
    constexpr std::array kStyles{"", "A backslash escapes the quotes inside cells.", "A backslash escapes the next character.",
                                 "Cells are quoted with apostrophes.", "Quotes are ordinary characters."};
    const char usual = extension_ == ".tsv" ? '\t' : extension_ == ".psv" ? '|' : ',';
    if (options_.csv.delimiter == "auto" && layout.names.size() > 1 && layout.delimiter != usual)
      file_.notes.push_back(fmt::format("The fields are separated by {}.", delimiter_name(layout.delimiter)));
    if (options_.csv.delimiter == "auto" && layout.names.size() == 1)
      file_.notes.emplace_back("No delimiter is found, so there is one column.");
    if (layout.style != QuoteStyle::kConfigured) file_.notes.emplace_back(kStyles[static_cast<std::size_t>(layout.style)]);
    if (layout.is_padded) file_.notes.emplace_back("Spaces around unquoted cells are removed.");
  }

  struct CsvPass {
    CsvPass(ChosenLayout layout, std::vector<ColumnSurvey> known, const CsvOptions& options)
        : chosen(std::move(layout)), surveys(std::move(known)), splitter(chosen.layout, options), width(chosen.layout.cells_min) {}

    ChosenLayout chosen;
    std::vector<ColumnSurvey> surveys;
    RowSplitter splitter;
    std::size_t width;  // the columns that have a name or a value
    LineBatch first;
    LineBatch second;
    bool has_irregular = false;
    std::uint64_t null_rows = 0;
    std::uint64_t total_line = 0;
  };

  bool read_batches(CsvPass& pass) {
    pass.second.clear();
    const bool has_more = pass.first.fill(*lines_, pass.chosen.layout.top_lines) && pass.second.fill(*lines_, 0);
    add_batches(pass.first, pass.second, pass);
    pass.first.rethrow();
    pass.second.rethrow();
    if (!has_more && pass.splitter.is_open() && !rules_.may_continue) {
      pass.splitter.abandon();
      reject_row(pass.splitter, pass.chosen);
    }
    return has_more;
  }

  void add_batches(const LineBatch& first, const LineBatch& second, CsvPass& pass) {
    if (second.lines().empty()) return add_lines(first, pass);
    if (sheet_ && sheet_->needs_every_row()) {
      add_lines(first, pass);
      return add_lines(second, pass);
    }
    auto counted = std::async(count_ordinary_rows, std::cref(second), std::cref(pass.chosen.layout), std::cref(options_.csv), pass.surveys,
                              pass.width, options_.lines.max_line_bytes);
    add_lines(first, pass);
    const std::optional<std::uint64_t> rows = counted.get();
    if (!rows || pass.splitter.is_open() || is_after_empty_row_ || (sheet_ && sheet_->needs_every_row())) return add_lines(second, pass);
    file_.rows += *rows;
    pass.total_line = 0;
  }

  void add_lines(const LineBatch& batch, CsvPass& pass) {
    using enum RowSplitter::Row;
    RowSplitter& splitter = pass.splitter;
    std::uint64_t number = batch.first_number();
    for (const LineBatch::Line& line : batch.lines()) {
      if (!splitter.is_open()) place_.line = number;
      ++number;
      const RowSplitter::Row row = splitter.add(batch.text(line), line.crlf, line.is_valid);
      if (row == kOpen && splitter.text().size() > options_.lines.max_line_bytes) {
        splitter.abandon();
        doubt_quoting(splitter, pass.chosen.layout);
        throw Problem(place_.line, "the row has a quote that is not closed within max_line_bytes",
                      choices_for_row(splitter.fault(), pass.chosen));
      }
      if (row == kBad) reject_row(splitter, pass.chosen);
      if (row == kHeader) ++file_.repeated_headers;
      if (row == kEmpty || row == kCells) look_for_second_table(splitter.cells());
      if (row == kCells) add_row(pass);
    }
  }

  // count_ordinary_rows must refuse each row for which this does more than count.
  void add_row(CsvPass& pass) {
    ++file_.rows;
    const std::span<const CsvCell> cells = sheet_ ? sheet_->add_row(pass.splitter.cells(), place_) : pass.splitter.cells();
    const std::span<ColumnSurvey> surveys = pass.surveys;
    if (is_after_empty_row_) ++pass.null_rows;
    if (!is_after_empty_row_) pass.total_line = is_total_label(cells.front().text) ? place_.line : 0;
    for (std::size_t i = 0; i < surveys.size(); ++i) surveys[i].add(cells[i], place_);
    for (std::size_t i = pass.width; i < surveys.size(); ++i) pass.width = trim_cell(cells[i].text).empty() ? pass.width : i + 1;
    if (pass.splitter.is_irregular() && !std::exchange(pass.has_irregular, true))
      file_.notes.push_back(fmt::format("A cell in line {} continues after its closing quote; such cells keep their quotes.", place_.line));
  }

  // A spreadsheet pads all its tables to one width, so only an empty row and a title divide them.
  void look_for_second_table(std::span<const CsvCell> cells) {
    const bool is_empty = cells.empty() || (cells.front().text.empty() && !has_filled(cells));
    if (!std::exchange(is_after_empty_row_, is_empty) || is_empty || file_.layout.csv.cells_min < 2 || has_filled(cells.subspan(1))) return;
    if (!doubts_last_rows_ || shape_of_cell(cells.front().text) != CellShape::kWord || std::exchange(has_second_table_, true)) return;
    file_.notes.push_back(fmt::format("Line {} may start a footnote or another table, which is loaded as rows of this one.", place_.line));
  }

  void doubt_quoting(const RowSplitter& splitter, const CsvLayout& layout) const {
    if (input_.sheet) return;
    if (!assumed_.doubts_quoting || file_.bad_rows > 0 || options_.csv.quoting != Quoting::kAuto || !options_.csv.escape.empty()) return;
    if (std::vector<QuoteStyle> styles = styles_for_row(splitter, layout); !styles.empty()) throw DoubtfulQuoting(std::move(styles));
  }

  void reject_row(const RowSplitter& splitter, const ChosenLayout& chosen) {
    doubt_quoting(splitter, chosen.layout);
    if (splitter.may_hide_rows() && !rules_.is_simple) {
      const auto last = place_.line + static_cast<std::uint64_t>(std::ranges::count(splitter.text(), '\n'));
      throw Problem(place_.line, fmt::format("{}; the rows up to line {} cannot be told apart", splitter.problem(), last),
                    choices_for_row(splitter.fault(), chosen));
    }
    reject(splitter.problem(), choices_for_row(splitter.fault(), chosen));
    ++file_.rows;
  }

  const SurveyInput& input_;
  const SurveyRules& rules_;
  const Options& options_;
  const Assumptions& assumed_;
  Recognised& recognised_;
  SurveyedColumns& columns_;
  std::string extension_;
  Place place_;
  SurveyedFile file_;
  JsonDocument document_;
  std::optional<InputBytes> bytes_;
  std::optional<InputLines> lines_;
  std::optional<CsvPass> csv_;
  std::optional<SheetPass> sheet_;
  Options record_options_;
  std::optional<Reader> records_;  // of JSON values or Avro
  bool has_json_lines_ = false;
  bool is_after_empty_row_ = false;
  bool has_second_table_ = false;
  bool doubts_last_rows_ = true;  // false if a sheet's range or its own note covers them
};

std::size_t SurveyedColumns::index_of(std::string_view name, bool ignores_case) {
  if (const auto found = exact.find(name); found != exact.end()) return found->second;
  const auto [similar, is_new] = folded.emplace(folded_name(std::string(name)), names.size());
  if (ignores_case && !is_new) return similar->second;
  exact.emplace(name, names.size());
  names.emplace_back(name);
  surveys.emplace_back();
  return names.size() - 1;
}

FileSurvey::FileSurvey(const SurveyInput& input, const SurveyRules& rules, SurveyedColumns& columns)
    : input_(input), rules_(rules), columns_(columns), assumed_{.guesses_encoding = !rules.is_simple, .doubts_quoting = !rules.is_simple} {}

FileSurvey::~FileSurvey() = default;

std::optional<SurveyedFile> FileSurvey::step() {
  try {
    if (!pass_) {
      assumed_.style = untried_.empty() ? std::nullopt : std::optional(untried_.front());
      changed_ = columns_;
      auto pass = std::make_unique<FilePass>(input_, rules_, assumed_, recognised_, changed_);
      pass->begin();
      pass_ = std::move(pass);
    }
    if (pass_->read_rows()) return std::nullopt;
    SurveyedFile file = pass_->end();
    if (!file.is_tabular && assumed_.style) throw Problem(0, "this quoting gives no table");
    if (!file.is_tabular) return SurveyedFile{.is_tabular = false};
    columns_ = std::move(changed_);
    return file;
  } catch (const UnclearEncoding&) {
    assumed_.guesses_encoding = false;
  } catch (const CsvHeaderMissing&) {
    if (std::exchange(assumed_.has_one_column, true)) throw;
  } catch (const DoubtfulQuoting& doubt) {
    assumed_.doubts_quoting = false;
    untried_ = doubt.styles;
  } catch (const Problem&) {
    if (untried_.empty()) throw;
    untried_.erase(untried_.begin());
  }
  pass_.reset();
  return std::nullopt;
}

}  // namespace sluice::readers
