// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/fields/field_watch.hpp"

#include <algorithm>
#include <bit>
#include <sluice/edit_distance.hpp>

#include "runtime/transform/fields/field_walk.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kSearchedValuesMax = 2000;
constexpr std::size_t kSearchedPathBytesMax = 200;

std::string without_separators(std::string_view name) {
  std::string out(name);
  std::erase_if(out, [](char c) { return c == '_' || c == '-' || c == ' ' || c == '.'; });
  return out;
}

// Finds the field whose path is nearest to the wanted one: the same but for case and separators, then misspelled, then under another
// parent.
class SimilarField {
 public:
  SimilarField(Path::Segments wanted, Arena& arena) : arena_(arena) {
    for (const Path::Segment& segment : wanted) {
      leaf_ = segment.name.empty() ? leaf_ : without_separators(segment.name);
      whole_ += without_separators(segment.name);
    }
  }

  void search(const Value& value, const std::string& path) {
    if (++searched_ > kSearchedValuesMax || path.size() > kSearchedPathBytesMax) return;
    if (const auto document = parse_embedded(value, arena_); document && *document) search(**document, path);
    if (!value.items().empty()) search(value.items().front(), path);
    for (const Field& field : value.fields()) {
      if (searched_ > kSearchedValuesMax || field.name.size() > kSearchedPathBytesMax) continue;
      const std::string plain = (path.empty() ? "" : path + '.') + std::string(field.name);
      rate(plain, field.name);
      search(field.value, plain);
    }
  }

  [[nodiscard]] const std::string& best() const { return best_; }

 private:
  void rate(const std::string& path, std::string_view name) {
    const std::size_t allowed = std::min<std::size_t>(leaf_.size() / 4, 2);
    std::size_t rank = edit_distance(without_separators(path), whole_);
    if (rank > allowed) rank = edit_distance(without_separators(name), leaf_) == 0 ? 3 : kUnlike;
    if (rank >= rank_) return;
    rank_ = rank;
    best_ = path;
  }

  static constexpr std::size_t kUnlike = 4;
  Arena& arena_;
  std::string whole_;
  std::string leaf_;
  std::string best_;
  std::size_t rank_ = kUnlike;
  std::size_t searched_ = 0;
};

// The column of a change event's row into which the path leads, if any.
const Value* document_column(const Value& root, Path::Segments segments) {
  const bool is_in_row = segments.size() > 2 && (segments[0].name == "after" || segments[0].name == "before") && root.find("op") != nullptr;
  const Value* const row = is_in_row ? root.find(segments[0].name) : nullptr;
  return row != nullptr ? row->find(segments[1].name) : nullptr;
}

}  // namespace

void FieldWatch::missed(const Value& root, Path::Segments segments, Arena& arena) {
  if (found_) return;
  // The old row of a change event often has only the key columns.
  const Value* const old_row = segments.front().name == "before" && root.find("op") != nullptr ? root.find("before") : nullptr;
  const Value* const document = allows_documents_ ? document_column(root, segments) : nullptr;
  if (std::has_single_bit(++misses_) && similar_.empty()) {
    SimilarField similar(segments, arena);
    const bool in_metadata = path_.starts_with('$');
    const Value* const start = in_metadata ? root.find(segments.front().name) : old_row;
    if (document != nullptr) {
      similar.search(*document, dotted_name(segments.first(2)));
    } else {
      similar.search(start != nullptr ? *start : root, start != nullptr ? segments.front().name : "");
    }
    if (!similar.best().empty() && similar.best() != dotted_name(segments)) similar_ = (in_metadata ? "$" : "") + similar.best();
  }
  if (!similar_.empty() || (!may_be_missing_ && old_row == nullptr && document == nullptr)) ++unreported_;
}

std::optional<FieldReport> FieldWatch::take_report() {
  if (reported_found_ || (!found_ && unreported_ == 0)) return std::nullopt;
  reported_found_ = found_;
  return FieldReport{.path = path_, .found = found_, .misses = std::exchange(unreported_, 0), .similar = similar_};
}

}  // namespace sluice::transform
