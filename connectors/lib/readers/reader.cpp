// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/reader.hpp"

#include <algorithm>
#include <utility>

#include "connectors/lib/parquet/library.hpp"
#include "connectors/lib/readers/csv_table.hpp"
#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {
namespace {

// Enough for the encoding and the kind of line end.
constexpr std::size_t kKnownHeadBytes = 1024;

bool reads_raw_bytes(const Options& options) {
  return options.allows_binary || options.lines.encoding == "binary";
}

// The kind, if the content need not be examined. An input keeps the kind that was detected at its start.
Kind known_kind(const Options& options, const Position& position) {
  const Kind configured = configured_kind(options);
  const Kind stored = kind_of(position);
  if (configured != Kind::kUnknown) {
    return configured == stored || configured == Kind::kAvro || reads_raw_bytes(options) ? configured : Kind::kUnknown;
  }
  if (stored == Kind::kCsv && options.format == FileFormat::kAuto) return stored;
  const bool needs_plain_lines =
      stored == Kind::kContainer ? options.multiline.sees_wrappers() : stored == Kind::kJson && options.multiline.enabled();
  return stored == Kind::kCsv || stored > Kind::kContainer || needs_plain_lines ? Kind::kUnknown : stored;
}

std::unique_ptr<Decoder> make_decoder(Kind kind, const Start& start) {
  switch (kind) {
    case Kind::kCsv:
      return make_planned_decoder(start, nullptr);
    case Kind::kJson:
      return make_json_decoder(start);
    case Kind::kAvro:
      return make_avro_decoder(start);
    case Kind::kContainer:
      return make_container_decoder(start);
    default:
      return make_lines_decoder(start);
  }
}

// Gives JSON objects a description.
class DescribingConsumer final : public Consumer {
 public:
  DescribingConsumer(const CsvTable* table, Consumer& next) : description_(table != nullptr ? table->description() : ""), next_(next) {}

  // Bypasses this consumer if there is no description.
  [[nodiscard]] Consumer& or_next() { return description_.empty() ? next_ : *this; }

  bool consume(const Record& record) override {
    Record described = record;
    if (record.table_schema.empty() && record.text.starts_with('{')) described.table_schema = description_;
    return next_.consume(described);
  }
  [[nodiscard]] bool takes_cells() const override { return next_.takes_cells(); }
  void line_skipped() override { next_.line_skipped(); }
  void warn(std::string_view text) override { next_.warn(text); }

 private:
  std::string_view description_;
  Consumer& next_;
};

}  // namespace

std::string format_extension(std::string_view name) {
  for (const std::string_view suffix : {".gz", ".zst"}) {
    if (name.ends_with(suffix)) name.remove_suffix(suffix.size());
  }
  return folded_name(std::string(name.substr(std::min(name.rfind('.'), name.size()))));
}

Kind configured_kind(const Options& options) {
  switch (options.format) {
    case FileFormat::kDetected:
    case FileFormat::kAuto:
      return reads_raw_bytes(options) ? Kind::kLines : Kind::kUnknown;
    case FileFormat::kLines:
      return Kind::kLines;
    case FileFormat::kCsv:
      return Kind::kCsv;
    case FileFormat::kJsonValues:
      return Kind::kJson;
    case FileFormat::kAvro:
      return Kind::kAvro;
    case FileFormat::kContainer:
      return Kind::kContainer;
    case FileFormat::kParquet:
      break;  // see ParquetReader
  }
  return Kind::kUnknown;
}

void Options::check() const {
  try {
    validate_encoding(lines.encoding);
  } catch (const TextError& error) {
    throw ConfigError("/encoding", error.what());
  }
  csv.check(format == FileFormat::kCsv || format == FileFormat::kAuto);
  if (multiline.enabled() && !detects() && format != FileFormat::kLines && format != FileFormat::kContainer) {
    throw ConfigError("/multiline", "multiline needs format = \"lines\" or \"container\"");
  }
  if (!array_field.empty() && format != FileFormat::kJsonValues && format != FileFormat::kAuto)
    throw ConfigError("/array_field", "array_field needs format = \"json_values\" or \"auto\"");
  if (format == FileFormat::kParquet) parquet::require_library();
}

Reader::Reader(const Options& options, std::string_view name, Position start, CsvTable* csv_table)
    : options_(options.plan           ? options.plan->file(name).options
               : csv_table != nullptr ? csv_table->options(start)
                                      : options),
      start_(start),
      csv_table_(csv_table),
      extension_(format_extension(name)),
      needs_review_(resume_offset(start) > 0),
      planned_(options.plan ? std::make_unique<PlannedValues>(*options.plan, name) : nullptr) {}

Reader::~Reader() = default;

void Reader::choose(bool idle, bool complete) {
  const Kind configured = configured_kind(options_);
  Kind kind = known_kind(options_, start_);
  if (kind == Kind::kUnknown) {
    if (is_workbook_extension(extension_) && (head_.starts_with("PK\x03\x04") || head_.starts_with("\xD0\xCF\x11\xE0")))
      throw ReadError(ReadError::Cause::kBinary, "it is a workbook, which `sluice copy` reads from a local file");
    const std::string_view extension = options_.format == FileFormat::kAuto ? extension_ : std::string_view();
    const bool overlong = head_.size() > options_.lines.max_line_bytes;
    kind = detect_kind({.head = head_,
                        .encoding = options_.lines.encoding,
                        .idle = idle,
                        .complete = complete,
                        .overlong = overlong,
                        .extension = extension,
                        .has_list = !options_.record_list().empty()},
                       configured);
    if (kind == Kind::kUnknown) return;
    if (configured == Kind::kUnknown && kind == Kind::kJson && options_.multiline.enabled()) kind = Kind::kLines;
    if (configured == Kind::kUnknown && kind == Kind::kContainer && options_.multiline.sees_wrappers()) {
      warning_ = "multiline is applied to whole lines of this container log; set format = \"container\" to apply it to the messages";
      kind = Kind::kLines;
    }
  } else if (head_.size() < 4 && !idle && !complete) {
    return;
  }
  line_based_ = kind != Kind::kJson && kind != Kind::kAvro;
  const bool detected = options_.detects();
  // A resumed reader sees the NUL bytes too, and must find the same encoding and line end.
  const std::string after_hole = hole_ > 0 && kind != Kind::kAvro ? std::string(4, '\0') + head_ : std::string();
  const std::string_view head = after_hole.empty() ? head_ : after_hole;
  const Start start{.options = options_,
                    .head = head,
                    .position = hole_ > 0 ? Position{hole_, 0} : start_,
                    .detected = detected,
                    .joins_quotes = detected && extension_ == ".csv" && !options_.multiline.enabled() && !reads_raw_bytes(options_),
                    .csv_table = csv_table_,
                    .follows_hole = hole_ > 0};
  decoder_ = planned_ && line_based_ ? make_planned_decoder(start, planned_.get()) : make_decoder(kind, start);
}

void Reader::review(std::string_view chunk) {
  reviewed_ += chunk.size();
  const bool last = chunk.empty() || reviewed_ >= resume_offset(start_);
  if (!decoder_) {
    chunk = head_.append(chunk);
    if (!last && head_.size() < kKnownHeadBytes) return;
    choose(/*idle=*/false, last || head_.size() >= kDetectionWindowBytes);
    if (!decoder_) return;
  }
  needs_review_ = decoder_->review(chunk, last) && !last;
  head_ = std::string();
}

void Reader::begin(const LineContext& context) {
  if (decoder_) decoder_->begin(context);
}

void Reader::skip_hole(std::uint64_t bytes) {
  hole_ += bytes;
}

void Reader::feed(std::string_view chunk) {
  if (decoder_) {
    decoder_->feed(chunk);
    head_.clear();
    head_.shrink_to_fit();
    return;
  }
  if (csv_table_ != nullptr && start_.offset == 0 && csv_table_->is_undecided()) {
    withheld_bytes_ += chunk.size();
    line_based_ = false;
    return;
  }
  head_.append(chunk);
  if (start_.offset > 0 || known_kind(options_, start_) != Kind::kUnknown) return;
  // UTF-32 can start with three NUL bytes.
  const std::size_t zeros = std::min(head_.find_first_not_of('\0'), head_.size());
  if (zeros < 4 && hole_ == 0) return;
  head_.erase(0, zeros);
  hole_ += zeros;
}

void Reader::choose_and_feed(bool idle, bool complete, Consumer& consumer) {
  if (decoder_ || head_.empty()) return;
  choose(idle, complete);
  if (!decoder_) return;
  if (!warning_.empty()) consumer.warn(warning_);
  decoder_->begin({});
  decoder_->feed(head_);
}

Step Reader::drain(Consumer& consumer) {
  if (withheld_bytes_ > 0) return csv_table_->has_seen(hole_ + withheld_bytes_) ? Step::kMore : Step::kRestart;
  choose_and_feed(/*idle=*/false, /*complete=*/false, consumer);
  if (!decoder_) return Step::kMore;
  PlannedConsumer converter(planned_.get(), consumer);
  DescribingConsumer describer(csv_table_, planned_ && !line_based_ ? converter : consumer);
  return decoder_->drain(describer.or_next());
}

Step Reader::flush(const Flush& flush, Consumer& consumer) {
  if (withheld_bytes_ > 0 && flush.end) {
    csv_table_->survey_as_complete();
    return Step::kRestart;
  }
  if (withheld_bytes_ > 0 && flush.groups && csv_table_->awaits_pause()) {
    csv_table_->survey_after_pause();
    return Step::kRestart;
  }
  choose_and_feed(/*idle=*/true, flush.end, consumer);
  if (!decoder_) return Step::kMore;
  const Step step = drain(consumer);
  DescribingConsumer describer(csv_table_, consumer);
  return step == Step::kMore ? decoder_->flush(flush, describer.or_next()) : step;
}

Step Reader::complete_from(std::string_view head, Position& position, Consumer& consumer) {
  return decoder_ ? decoder_->complete_from(head, position, consumer) : Step::kMore;
}

Position Reader::position() const {
  if (!decoder_) return start_;
  const Position position = decoder_->position();
  return position.offset == hole_ ? start_ : position;
}

Held Reader::held() const {
  if (decoder_) return decoder_->held();
  const bool only_mark = head_ == "\xEF\xBB\xBF" || head_ == "\xFF\xFE" || head_ == "\xFE\xFF";
  return {.unfinished_bytes = only_mark ? 0 : head_.size() + withheld_bytes_,
          .undecided_bytes = head_.size(),
          .group = withheld_bytes_ > 0 && csv_table_->awaits_pause()};
}

}  // namespace sluice::readers
