// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/mask.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>

#include "codec/value/json.hpp"
#include "runtime/transform/fields/line_spacing.hpp"
#include "runtime/transform/pattern.hpp"
#include "runtime/transform/steps/mask_names.hpp"

namespace sluice::transform {
namespace {

struct TextRange {
  std::size_t begin = 0;
  std::size_t end = 0;

  [[nodiscard]] std::string_view of(std::string_view text) const { return text.substr(begin, end - begin); }
};

// Empty if the text has no more than `count` characters, so that a short value is never shown whole.
std::string_view last_characters(std::string_view text, std::int64_t count) {
  std::size_t at = text.size();
  while (at > 0 && count > 0) {
    if ((static_cast<unsigned char>(text[--at]) & 0xC0) != 0x80) --count;
  }
  return at == 0 ? "" : text.substr(at);
}

// One RE2 search is linear, but may read far beyond its match, so finding all matches can be quadratic. RE2 does not tell how far it read.
// This therefore limits the CPU time of one record's searches, to many times what a single pass needs.
class SearchBudget {
 public:
  void add_text(std::size_t bytes) { allowed_ += std::chrono::nanoseconds(200 * bytes); }

  [[nodiscard]] Result<void> count_search() {
    allowed_ += std::chrono::microseconds(4);
    if (++searches_ % 64 != 0) return {};
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    const auto now = std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
    if (!start_) start_ = now;
    if (now - *start_ <= allowed_) return {};
    return fail(Errc::kLimit,
                "the pattern reads the rest of the text for each match, which takes too long; bound its repetitions, as in "
                "[^;]{0,200} instead of .*?");
  }

 private:
  std::chrono::nanoseconds allowed_ = std::chrono::milliseconds(150);
  std::optional<std::chrono::nanoseconds> start_;
  std::size_t searches_ = 0;
};

// Steps through the scalars of valid JSON text. Ranges leave out the quotes.
class JsonScalars {
 public:
  explicit JsonScalars(std::string_view json) : json_(json) {}

  // Moves to the first value that ends after `offset`. False if there is none.
  bool seek(std::size_t offset) {
    while (value_.end <= offset) {
      if (!advance()) return false;
    }
    return true;
  }
  [[nodiscard]] TextRange value() const { return value_; }
  // The opening quote of the first field name between the previous value and this one; npos if there is none.
  [[nodiscard]] std::size_t name_start() const { return name_start_; }

 private:
  bool advance() {
    name_start_ = std::string_view::npos;
    while ((at_ = json_.find_first_not_of("{}[],: \t\r\n\xEF\xBB\xBF", at_)) != std::string_view::npos) {
      const std::size_t start = at_;
      if (json_[start] != '"') {
        at_ = std::min(json_.find_first_of("}], \t\r\n", start), json_.size());
        value_ = {start, at_};
        return true;
      }
      for (++at_; json_[at_] != '"'; ++at_) at_ += json_[at_] == '\\' ? 1 : 0;
      const std::size_t next = json_.find_first_not_of(" \t\r\n", ++at_);
      if (next == std::string_view::npos || json_[next] != ':') {
        value_ = {start + 1, at_ - 1};
        return true;
      }
      name_start_ = std::min(name_start_, start);
    }
    return false;
  }

  std::string_view json_;
  std::size_t at_ = 0;
  std::size_t name_start_ = 0;
  TextRange value_;
};

class Masker {
 public:
  explicit Masker(Options& options)
      : replacement_(options.text("replacement")),
        keep_last_(options.integer("keep_last")),
        pattern_(options.find("pattern") != nullptr ? read_pattern(options, "pattern") : nullptr),
        names_(options.text("field_names"), pattern_.get()) {}

  Result<void> mask(const Path& path, Event& event, Arena& arena) const {
    SearchBudget budget;
    if (pattern_ && path.is_payload() && event.value.is_container() && event.builtin_input) SLUICE_CHECK(mask_json(event, arena, budget));
    return path.update(event, arena, [&](Value& value) { return mask_value(value, arena, budget); });
  }

  Result<void> mask_value(Value& value, Arena& arena, SearchBudget& budget) const {
    return pattern_ ? mask_scalars(value, arena, budget) : mask_whole(value, arena);
  }

 private:
  Result<void> mask_whole(Value& value, Arena& arena) const {
    if (!value.is(Kind::kNull))
      value = string_or_bytes(arena.copy(std::string(replacement_).append(last_characters(value.text(), keep_last_))));
    return check_memory(arena);
  }

  // The first match that is not empty, from `at` on.
  Result<std::optional<TextRange>> search(std::string_view text, std::size_t at, SearchBudget& budget) const {
    for (re2::StringPiece match; at < text.size();) {
      SLUICE_CHECK(budget.count_search());
      if (!pattern_->Match(for_re2(text), at, text.size(), RE2::UNANCHORED, &match, 1)) break;
      const auto start = static_cast<std::size_t>(match.data() - text.data());
      if (!match.empty()) return TextRange{start, start + match.size()};
      at = start + 1;
    }
    return std::nullopt;
  }

  // Appends the text from `copied` up to the match, and the match's replacement.
  void replace(std::string_view text, TextRange match, std::size_t& copied, std::string& out) const {
    out.append(TextRange{copied, match.begin}.of(text)).append(replacement_).append(last_characters(match.of(text), keep_last_));
    copied = match.end;
  }

  // Masks the matches in every scalar and field name below `value`.
  Result<void> mask_scalars(Value& value, Arena& arena, SearchBudget& budget) const {
    if (is_unchanged(value)) return {};
    for (Value& item : value.items()) SLUICE_CHECK(mask_scalars(item, arena, budget));
    for (Field& field : value.fields()) SLUICE_CHECK(mask_scalars(field.value, arena, budget));
    return value.is_container() ? mask_names(value, arena, budget) : mask_text(value, arena, budget);
  }

  Result<void> mask_names(Value& object, Arena& arena, SearchBudget& budget) const {
    std::vector<std::size_t> masked;
    for (std::size_t i = 0; i < object.fields().size(); ++i) {
      std::string_view& name = object.fields()[i].name;
      if (!names_.includes(name)) continue;
      Value text = Value::string(name);
      SLUICE_CHECK(mask_text(text, arena, budget));
      if (text.text() == name) continue;
      if (!text.is(Kind::kString)) return fail(Errc::kDecode, "the pattern splits a character of a field name");
      name = text.text();
      masked.push_back(i);
    }
    if (!masked.empty()) number_repeated_names(object, masked, arena);
    return check_memory(arena);
  }

  Result<void> mask_text(Value& value, Arena& arena, SearchBudget& budget) const {
    const std::string_view text = value.text();
    std::string scratch;
    const std::string_view searched = value.is(Kind::kBytes) ? matchable(text, scratch) : text;
    budget.add_text(text.size());
    std::string out;
    std::size_t copied = 0;
    while (out.size() <= kWorkBytesMax) {
      SLUICE_TRY(const auto match, search(searched, copied, budget));
      if (!match) break;
      replace(text, *match, copied, out);
    }
    if (copied > 0) value = string_or_bytes(arena.copy(out.append(text.substr(copied))));
    return check_memory(arena);
  }

  // A pattern such as \S+@\S+ spills from a value over the names and values around it. mask_scalars() masks that value alone.
  [[nodiscard]] bool covers_matching_value(std::string_view line, TextRange match, JsonScalars scalars) const {
    for (std::size_t at = match.begin; at < match.end && scalars.seek(at); at = scalars.value().end) {
      const TextRange covered{scalars.value().begin, std::min(scalars.value().end, match.end)};
      if (covered.begin < covered.end && RE2::FullMatch(for_re2(covered.of(line)), *pattern_)) return true;
    }
    return false;
  }

  // After an earlier step's edit, a pattern may be written for the input's spacing or for compact JSON.
  Result<void> mask_json(Event& event, Arena& arena, SearchBudget& budget) const {
    SLUICE_TRY(const auto line, event.payload_text(arena));
    const auto spaced = with_input_spacing(event, line, arena);
    SLUICE_CHECK(mask_line(spaced.value_or(line), event, arena, budget));
    if (!spaced || !event.value.is_container()) return {};
    SLUICE_TRY(const auto compact, event.payload_text(arena));
    return mask_line(compact, event, arena, budget);
  }

  // Masks the matches in a JSON line that start outside a value and reach into one, such as "password":"x". mask_scalars() cannot see them.
  Result<void> mask_line(std::string_view line, Event& event, Arena& arena, SearchBudget& budget) const {
    constexpr std::size_t kOverlappingSearchesMax = 32;
    std::string scratch;
    const std::string_view searched = matchable(line, scratch);
    budget.add_text(line.size());
    JsonScalars scalars(line);
    std::string out;
    std::size_t copied = 0;
    std::size_t overlapping = 0;
    bool all_start_in_names = true;
    for (std::size_t at = 0; out.size() <= kWorkBytesMax;) {
      SLUICE_TRY(const auto match, search(searched, at, budget));
      if (!match || !scalars.seek(match->begin)) break;
      const TextRange value = scalars.value();
      at = match->end;
      if (match->end <= value.begin || is_unchanged(Value::string(value.of(line)))) continue;
      const bool starts_in_name =
          match->begin >= scalars.name_start() && line.substr(match->begin, value.begin - match->begin).contains(':');
      const auto value_suffices = [&] { return value.begin == value.end || RE2::PartialMatch(for_re2(value.of(searched)), *pattern_); };
      const bool starts_at_name = starts_in_name && line[match->begin] == '"';
      if (match->begin >= value.begin || (!starts_in_name && value_suffices()) ||
          (!starts_at_name && covers_matching_value(searched, *match, scalars))) {
        // The match belongs to the value. What it covers beyond the value may hold another match.
        if (match->end > value.end && ++overlapping <= kOverlappingSearchesMax) at = value.end;
        continue;
      }
      all_start_in_names = all_start_in_names && starts_in_name;
      replace(line, *match, copied, out);
    }
    if (copied == 0) return {};
    const std::string_view masked = arena.copy(out.append(line.substr(copied)));
    const auto document = parse_json(masked, arena);
    if (!document && !all_start_in_names) {
      return fail(Errc::kDecode, R"(the pattern matches across the fields of a JSON line; set fields = ["[*]"] to mask only in values, or )"
                                 R"(input_format = "text" to mask the line as text)");
    }
    event.value = document.value_or(string_or_bytes(masked));
    event.modified = true;
    return {};
  }

  std::string_view replacement_;
  std::int64_t keep_last_;
  std::shared_ptr<const RE2> pattern_;
  MaskedNames names_;
};

}  // namespace

StepPtr make_mask(Options& options) {
  const Masker masker(options);
  return editing_step(
      [masker, paths = Path::list(options, Path::Matches::kWithFlattened)](Event& event, Arena& arena) -> Result<void> {
        for (const Path& path : paths) SLUICE_CHECK(masker.mask(path, event, arena));
        return {};
      },
      [masker](Value& value, Arena& arena) {
        SearchBudget budget;
        return masker.mask_value(value, arena, budget);
      });
}

}  // namespace sluice::transform
