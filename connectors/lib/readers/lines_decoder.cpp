// SPDX-License-Identifier: Apache-2.0
// One record per line, or per group of lines.
#include "connectors/lib/readers/limit_report.hpp"
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

// Limits the rows that a stray quote can join.
constexpr std::uint32_t kQuotedLinesMax = 1000;

// The delimiter is unknown, so a quote after any common one starts a quoted cell.
bool ends_in_quoted_cell(std::string_view line, bool quoted) {
  for (std::size_t at = line.find('"'); at != std::string_view::npos; at = line.find('"', at + 1)) {
    if (!quoted) {
      quoted = at == 0 || std::string_view(",;\t|").find(line[at - 1]) != std::string_view::npos;
    } else if (line.substr(at).starts_with("\"\"")) {
      ++at;
    } else {
      quoted = false;
    }
  }
  return quoted;
}

class LinesDecoder final : public Decoder {
 public:
  explicit LinesDecoder(const Start& start) : options_(start.options), input_(start, Kind::kLines), joins_quotes_(start.joins_quotes) {}

  void begin(const LineContext& context) override { input_.begin(context); }
  void feed(std::string_view chunk) override { input_.feed(chunk); }

  Step drain(Consumer& consumer) override {
    const Step step = input_.drain([&](const DecodedLine& line) { return offer(line, consumer); });
    return step == Step::kMore && joins_quotes_ && !quoted_ && !emit_group(consumer) ? Step::kFull : step;
  }

  Step flush(const Flush& flush, Consumer& consumer) override {
    if (flush.end) {
      input_.finish();
      if (const Step step = drain(consumer); step != Step::kMore) return step;
    }
    return (flush.end || (flush.groups && !joins_quotes_)) && !emit_group(consumer) ? Step::kFull : Step::kMore;
  }

  [[nodiscard]] Position position() const override { return input_.position(); }

  [[nodiscard]] Held held() const override {
    return {.unfinished_bytes = input_.pending_bytes() + (joins_quotes_ ? group_.size() : 0),
            .group_end = lines_ > 0 ? group_end_ : 0,
            .group = lines_ > 0 && !joins_quotes_};
  }

 private:
  [[nodiscard]] bool continues_group(const DecodedLine& line) const {
    return !line.cut && (joins_quotes_ ? quoted_ : options_.multiline.continues(line.text));
  }

  // The limit that keeps the line out of its group, or "".
  [[nodiscard]] std::string_view exceeded_limit(const DecodedLine& line) const {
    if (group_.size() + line.text.size() >= joined_bytes_max(options_)) return size_limit_name(options_);
    if (joins_quotes_) return lines_ < kQuotedLinesMax ? "" : "the limit of 1000 lines in a quoted cell";
    return options_.multiline.exceeded_limit(lines_);
  }

  Step offer(const DecodedLine& line, Consumer& consumer) {
    if (lines_ > 0) {
      const bool continues = continues_group(line);
      const std::string_view limit = continues ? exceeded_limit(line) : "";
      if ((!continues || !limit.empty()) && !emit_group(consumer, limit)) return Step::kFull;
    }
    // The late newline of a partial line is not an empty line.
    if (input_.mid_line() && line.full_bytes == 0 && lines_ == 0) {
      input_.advance(line.end_offset);
      return Step::kMore;
    }
    if (joins_quotes_ && !line.cut) quoted_ = ends_in_quoted_cell(line.text, quoted_);
    if (!line.cut && (options_.multiline.enabled() || quoted_ || lines_ > 0)) {
      if (lines_++ > 0) group_ += '\n';
      group_ += line.text;
      group_end_ = line.end_offset;
      terminated_ = line.terminated;
      return Step::kMore;
    }
    const Step step = deliver_line(line, input_.mid_line(), options_.long_line, consumer);
    if (step == Step::kMore) input_.advance(line.end_offset);
    return step;
  }

  bool emit_group(Consumer& consumer, std::string_view split_by = {}) {
    if (lines_ == 0) return true;
    if (!consumer.consume({.text = group_,
                           .end_offset = group_end_,
                           .partial = !terminated_ || quoted_,
                           .continued = input_.mid_line(),
                           .split_by = split_by})) {
      return false;
    }
    input_.advance(group_end_);
    group_.clear();
    lines_ = 0;
    quoted_ = false;
    return true;
  }

  const Options& options_;
  LineInput input_;
  bool joins_quotes_;
  bool quoted_ = false;  // the group ends inside a quoted cell
  std::string group_;
  std::uint32_t lines_ = 0;
  std::uint64_t group_end_ = 0;
  bool terminated_ = true;
};

}  // namespace

std::unique_ptr<Decoder> make_lines_decoder(const Start& start) {
  return std::make_unique<LinesDecoder>(start);
}

}  // namespace sluice::readers
