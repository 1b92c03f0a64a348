// SPDX-License-Identifier: Apache-2.0
// One record per message of a container log. The record is a line of the same format, with the time of the message's first part.
//
// stdout and stderr are joined independently. A position therefore holds, for each stream, the offset before which all of its lines were
// consumed. A resumed decoder starts at the lower one and passes over the other stream's consumed lines.
#include <algorithm>
#include <array>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/readers/container_line.hpp"
#include "connectors/lib/readers/limit_report.hpp"
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

using StreamOffsets = std::array<std::uint64_t, 2>;

constexpr int kDistanceBits = 30;
// An unfinished message is delivered once the other stream has written this much, plus twice max_line_bytes.
constexpr std::uint64_t kOvertakingBytes = std::uint64_t{16} << 20;
// Docker cuts at 16 KiB. Other programs write the same members without line ends, and detection must not join those.
constexpr std::size_t kDockerPartBytes = 16'000;

Position container_position(std::uint64_t offset, const StreamOffsets& streams) {
  return make_position(offset, Kind::kContainer, (offset - streams[kStderr]) << kDistanceBits | (offset - streams[kStdout]));
}

StreamOffsets stream_offsets(const Position& position) {
  const std::uint64_t detail = detail_of(position, Kind::kContainer);
  const auto before = [&](std::uint64_t distance) { return position.offset - std::min(position.offset, distance); };
  return {before(detail % (std::uint64_t{1} << kDistanceBits)), before(detail >> kDistanceBits)};
}

// The lines of a container log. A lone CR, as a progress bar writes it, is never a line end.
class ContainerLines {
 public:
  ContainerLines(const LineOptions& options, std::uint64_t offset) : decoder_(options), end_(offset) {
    // The decoder learns the line end from an imaginary first line.
    decoder_.resume("\n", offset + 1);
  }

  void feed(std::string_view chunk) { decoder_.feed(chunk); }
  void finish() { decoder_.finish(); }
  [[nodiscard]] std::uint64_t pending_bytes() const { return decoder_.pending_bytes(); }

  [[nodiscard]] std::optional<DecodedLine> next() {
    std::optional<DecodedLine> line = decoder_.next();
    if (!line) return line;
    --line->end_offset;
    const std::uint64_t start = std::exchange(end_, line->end_offset);
    had_return_ = end_ - start == line->full_bytes + 2;
    return line;
  }
  // The last line ended in CRLF.
  [[nodiscard]] bool had_return() const { return had_return_; }

 private:
  LineDecoder decoder_;
  std::uint64_t end_;
  bool had_return_ = false;
};

// Parts, or whole messages, joined under the first one's prefix and suffix.
struct Joined {
  std::string prefix = {};  // empty if there is nothing
  std::string body = {};
  std::string suffix = {};
  std::uint64_t start = 0;
  std::uint32_t messages = 1;
  bool docker = false;
  bool partial = false;
  bool ends_in_return = false;

  [[nodiscard]] bool empty() const { return prefix.empty(); }
  [[nodiscard]] std::size_t size() const { return prefix.size() + body.size() + suffix.size(); }

  void add_part(const ContainerLine& line, std::uint64_t offset, bool had_return) {
    if (empty()) *this = {.prefix = std::string(line.prefix), .suffix = std::string(line.suffix), .start = offset, .docker = line.docker};
    // A CR at the end of a part is data, unless the file has CRLF line ends.
    if (std::exchange(ends_in_return, had_return) && !had_return && !docker) body += '\r';
    body += line.body;
    partial = line.partial;
  }

  void add_message(const Joined& message) {
    if (!docker) body += '\n';
    body += message.body;
    ++messages;
  }

  [[nodiscard]] std::string text() const {
    std::string line = prefix;
    if (!docker) {
      line[line.find(' ') + std::string_view(" stdout ").size()] = partial ? 'P' : 'F';
      if (!body.empty() && !line.ends_with(' ')) line += ' ';
    }
    return line.append(body).append(suffix);
  }
};

class ContainerDecoder final : public Decoder {
 public:
  explicit ContainerDecoder(const Start& start)
      : options_(start.options),
        detected_(start.detected),
        start_offset_(start.position.offset),
        scanned_(resume_offset(start.position)),
        consumed_before_(stream_offsets(start.position)),
        lines_(start.options.lines, scanned_) {}

  void begin(const LineContext& context) override { mid_line_ = context.last != '\n'; }
  void feed(std::string_view chunk) override { lines_.feed(chunk); }

  Step drain(Consumer& consumer) override {
    while (true) {
      for (Stream& stream : streams_) {
        if (!settle(stream, consumer)) return Step::kFull;
      }
      if (!line_) line_ = lines_.next();
      if (!line_) return must_stop_at(lines_.pending_bytes(), options_) ? Step::kTooLong : Step::kMore;
      if (const Step step = offer(*line_, consumer); step != Step::kMore) return step;
      scanned_ = line_->end_offset;
      mid_line_ = false;
      line_.reset();
    }
  }

  Step flush(const Flush& flush, Consumer& consumer) override {
    if (flush.end) {
      lines_.finish();
      if (const Step step = drain(consumer); step != Step::kMore) return step;
    }
    // In the order of their first lines.
    while (flush.end || flush.groups) {
      const auto start = [&](const Stream& stream) { return flush.end || !stream.group.empty() ? stream.start() : UINT64_MAX; };
      Stream& first = *std::ranges::min_element(streams_, {}, start);
      if (start(first) == UINT64_MAX) break;
      if (!emit(first, first.group.empty() ? first.parts : first.group, consumer)) return Step::kFull;
    }
    return Step::kMore;
  }

  Step complete_from(std::string_view head, Position& position, Consumer& consumer) override {
    Step result = Step::kMore;
    for (const std::size_t index : {kStdout, kStderr}) {
      if (streams_[index].parts.empty() || stream_offsets(position)[index] > 0) continue;
      const Step step = complete_stream(index, head, position, consumer);
      if (step == Step::kFull) return step;
      if (step == Step::kWaiting) result = step;
    }
    return result;
  }

  [[nodiscard]] Position position() const override {
    const auto consumed = [&](std::size_t index) { return std::min(streams_[index].start(), std::max(scanned_, consumed_before_[index])); };
    return container_position(std::max(scanned_, start_offset_), {consumed(kStdout), consumed(kStderr)});
  }

  [[nodiscard]] Held held() const override {
    const std::size_t parts = streams_[kStdout].parts.size() + streams_[kStderr].parts.size();
    return {.unfinished_bytes = lines_.pending_bytes() + parts,
            .group = !streams_[kStdout].group.empty() || !streams_[kStderr].group.empty(),
            .message_parts = parts > 0};
  }

 private:
  struct Stream {
    Joined group;  // whole messages that a multiline rule may continue
    Joined parts;  // the message after them
    std::optional<std::int64_t> last_time_us;
    bool continued = false;  // the last record was partial

    [[nodiscard]] std::uint64_t start() const {
      if (!group.empty()) return group.start;
      return parts.empty() ? UINT64_MAX : parts.start;
    }
  };

  [[nodiscard]] std::optional<ContainerLine> parse(std::string_view text) const {
    std::optional<ContainerLine> line = parse_container_line(text);
    if (line && line->docker && detected_ && line->body.size() < kDockerPartBytes) line->partial = false;
    return line;
  }

  [[nodiscard]] bool fits(const Joined& parts, const ContainerLine& line) const {
    return parts.empty() || (parts.docker == line.docker && parts.size() + line.body.size() <= joined_bytes_max(options_));
  }

  // For a line that is not joined to `parts`: the limit that prevents it, or "" if the line is no part of that message.
  [[nodiscard]] std::string_view exceeded_limit(const Joined& parts, const std::optional<ContainerLine>& line) const {
    return line && line->docker == parts.docker ? size_limit_name(options_) : "";
  }

  // Repeating it after kFull is safe, because each step that succeeded has removed its own cause.
  Step offer(const DecodedLine& line, Consumer& consumer) {
    const std::optional<ContainerLine> entry = parse(line.text);
    // A foreign line needs a stream, so that the position can tell whether it was consumed.
    const std::size_t index = entry ? entry->stream : kStderr;
    Stream& stream = streams_[index];
    if (line.end_offset <= consumed_before_[index] || (mid_line_ && line.full_bytes == 0)) return Step::kMore;
    const std::optional<std::int64_t> time_us = entry && options_.multiline.enabled() ? rfc3339_to_us(entry->time) : std::nullopt;
    if (!release_overtaken(line.end_offset, time_us, streams_[1 - index], consumer)) return Step::kFull;
    const bool joinable = entry && !line.cut;
    if (!(joinable && fits(stream.parts, *entry)) && !release(stream, consumer, exceeded_limit(stream.parts, entry))) return Step::kFull;
    if (joinable && (entry->partial || !stream.parts.empty() || options_.multiline.enabled())) {
      // A run of NUL bytes before the line can be longer than a position's distances.
      const std::uint64_t start = std::max(scanned_, line.end_offset - std::min(line.end_offset, line.full_bytes + 8));
      stream.parts.add_part(*entry, start, lines_.had_return());
      stream.last_time_us = time_us;
      return Step::kMore;
    }
    const Step step = deliver_line(line, mid_line_ || (entry && stream.continued), options_.long_line, consumer);
    if (step == Step::kMore && entry) stream.continued = false;
    return step;
  }

  // A file that one stream keeps busy is never idle, so the other stream's timeout is measured with the times in the log.
  bool release_overtaken(std::uint64_t offset, std::optional<std::int64_t> time_us, Stream& other, Consumer& consumer) {
    for (Stream& stream : streams_) {
      const bool far = stream.start() < offset && offset - stream.start() > kOvertakingBytes + 2 * options_.lines.max_line_bytes;
      if (far && !release(stream, consumer, "the limit on what the other stream writes meanwhile")) return false;
    }
    const std::int64_t timeout_us = std::chrono::microseconds(options_.multiline.timeout()).count();
    const bool timed_out = time_us && other.last_time_us && *time_us - *other.last_time_us >= timeout_us;
    return !timed_out || emit(other, other.group, consumer);
  }

  // Passes a message whose last part has arrived to the multiline rule or the consumer.
  bool settle(Stream& stream, Consumer& consumer) {
    if (stream.parts.empty() || stream.parts.partial) return true;
    if (!options_.multiline.enabled()) return emit(stream, stream.parts, consumer);
    if (std::string_view limit; continues(stream.group, stream.parts, limit)) {
      stream.group.add_message(stream.parts);
    } else {
      if (!emit(stream, stream.group, consumer, limit)) return false;
      stream.group = std::move(stream.parts);
    }
    stream.parts = {};
    return true;
  }

  // Sets `limit` if only a limit keeps the message out of the group.
  [[nodiscard]] bool continues(const Joined& group, const Joined& message, std::string_view& limit) {
    if (group.empty() || group.docker != message.docker) return false;
    std::string_view text = message.body;
    if (message.docker) {
      try {
        text = document_.parse('"' + message.body + '"').text();
      } catch (const RecordError&) {
        text = message.body;  // it is not UTF-8
      }
      while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
    }
    if (!options_.multiline.continues(text)) return false;
    const bool is_full = group.size() + message.body.size() >= joined_bytes_max(options_);
    limit = is_full ? size_limit_name(options_) : options_.multiline.exceeded_limit(group.messages);
    return limit.empty();
  }

  Step complete_stream(std::size_t index, std::string_view head, Position& position, Consumer& consumer) {
    Stream& stream = streams_[index];
    Joined message = stream.parts;
    ContainerLines lines(options_.lines, 0);
    lines.feed(head);
    std::uint64_t end = 0;
    while (message.partial) {
      const std::optional<DecodedLine> line = lines.next();
      if (!line) return Step::kWaiting;
      const std::optional<ContainerLine> entry = parse(line->text);
      if ((entry ? entry->stream : kStderr) != index) continue;
      if (!entry || line->cut || !fits(message, *entry))
        return release(stream, consumer, exceeded_limit(message, entry)) ? Step::kMore : Step::kFull;
      message.add_part(*entry, 0, lines.had_return());
      end = line->end_offset;
    }
    if (std::string_view limit; continues(stream.group, message, limit)) {
      Joined group = stream.group;
      group.add_message(message);
      message = std::move(group);
    } else if (!emit(stream, stream.group, consumer, limit)) {
      return Step::kFull;
    }
    if (!emit(stream, message, consumer)) return Step::kFull;
    stream = {};
    StreamOffsets offsets = stream_offsets(position);
    offsets[index] = end;
    position = container_position(std::max(position.offset, end), offsets);
    return Step::kMore;
  }

  bool release(Stream& stream, Consumer& consumer, std::string_view split_by) {
    return emit(stream, stream.group, consumer) && emit(stream, stream.parts, consumer, split_by);
  }

  // Clears `joined` if the consumer takes it.
  bool emit(Stream& stream, Joined& joined, Consumer& consumer, std::string_view split_by = {}) const {
    if (joined.empty()) return true;
    const std::string text = joined.text();
    if (!consumer.consume(
            {.text = text, .end_offset = scanned_, .partial = joined.partial, .continued = stream.continued, .split_by = split_by}))
      return false;
    stream.continued = joined.partial;
    joined = {};
    return true;
  }

  const Options& options_;
  bool detected_;
  std::uint64_t start_offset_;
  std::uint64_t scanned_;
  StreamOffsets consumed_before_;  // by an earlier decoder
  ContainerLines lines_;
  std::optional<DecodedLine> line_;
  std::array<Stream, 2> streams_;
  bool mid_line_ = false;
  JsonDocument document_;
};

}  // namespace

std::uint64_t resume_offset(const Position& position) {
  if (kind_of(position) == Kind::kParquet && detail_of(position, Kind::kParquet) != kParquetFinished) return 0;
  return std::ranges::min(stream_offsets(position));
}

std::unique_ptr<Decoder> make_container_decoder(const Start& start) {
  return std::make_unique<ContainerDecoder>(start);
}

}  // namespace sluice::readers
