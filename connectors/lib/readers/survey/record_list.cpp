// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/record_list.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include <sluice/utf8.hpp>

#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::readers {
namespace {

// An object with more members is a table of its own, not the envelope of one.
constexpr std::size_t kEnvelopeMembersMax = 64;
constexpr std::size_t kMemberNameBytesMax = 256;
constexpr auto kUsualListNames = std::to_array<std::string_view>({"data", "results", "items", "records", "rows", "value", "features"});
constexpr auto kLogFieldNames = std::to_array<std::string_view>({"level", "levelname", "loglevel", "log.level", "severity"});
constexpr auto kLogLevels =
    std::to_array<std::string_view>({"trace", "debug", "info", "notice", "warn", "warning", "error", "critical", "fatal"});
constexpr std::size_t kLevelBytesMax = 16;

struct TopMember {
  std::string name;        // as it is written
  std::string start = {};  // the first two characters of its value
  std::string text = {};   // the start of its value, if that is a string
};

// Lists the members of a document that is one object. The reader validates it later.
class TopMembers {
 public:
  // Returns false once the input is known to be something else.
  bool add(char32_t c) {
    if (c == '\n' && has_begun_) (depth_ > 0 ? has_several_lines_ : ends_line_) = true;
    if (is_quoted_) return add_quoted(c);
    if (c == ' ' || c == '\n' || c == '\r' || c == '\t') return true;
    if (depth_ == 0) {
      const bool is_mark = !has_begun_ && (c == 0xFEFF || c == 0xEF || c == 0xBB || c == 0xBF);
      if (is_mark) return true;
      if (c != '{' || std::exchange(has_begun_, true)) return false;
    }
    if (is_in_value_ && members_.back().start.size() < 2) members_.back().start += static_cast<char>(c);
    is_quoted_ = c == '"';
    if (c == '{' || c == '[') ++depth_;
    if (c == '}' || c == ']') --depth_;
    if (depth_ != 1) return true;
    if (is_quoted_ && !is_in_value_) members_.push_back({});
    if (c == ':' || c == ',') is_in_value_ = c == ':' && !members_.empty();
    return members_.size() <= kEnvelopeMembersMax;
  }

  [[nodiscard]] const std::vector<TopMember>& members() const { return members_; }
  [[nodiscard]] bool is_open() const { return depth_ > 0; }
  [[nodiscard]] bool has_several_lines() const { return has_several_lines_; }
  [[nodiscard]] bool is_one_whole_line() const { return ends_line_ && !has_several_lines_; }

 private:
  bool add_quoted(char32_t c) {
    is_quoted_ = is_escaped_ || c != '"';
    is_escaped_ = !is_escaped_ && c == '\\';
    if (!is_quoted_ || depth_ != 1) return true;
    if (is_in_value_) {
      if (members_.back().text.size() < kLevelBytesMax) members_.back().text += static_cast<char>(c);
      return true;
    }
    members_.back().name += static_cast<char>(c);
    return members_.back().name.size() <= kMemberNameBytesMax;
  }

  std::vector<TopMember> members_;
  std::uint64_t depth_ = 0;
  bool has_begun_ = false;
  bool is_quoted_ = false;
  bool is_escaped_ = false;
  bool is_in_value_ = false;
  bool has_several_lines_ = false;
  bool ends_line_ = false;
};

TopMembers read_top_members(const SurveyInput& input) {
  InputBytes bytes(input);
  const std::string_view head = std::string_view(bytes.head()).substr(0, 2);
  const bool is_big_endian = head.starts_with('\0') || head == "\xFE\xFF";
  const int unit_bytes = is_big_endian || head.ends_with('\0') || head == "\xFF\xFE" ? 2 : 1;
  TopMembers members;
  char32_t unit = 0;
  int filled = 0;
  for (std::string_view chunk = bytes.next(); !chunk.empty(); chunk = bytes.next()) {
    for (const unsigned char byte : chunk) {
      unit = is_big_endian ? unit << 8U | byte : unit | char32_t{byte} << (8 * filled);
      if (++filled < unit_bytes) continue;
      filled = 0;
      if (!members.add(std::exchange(unit, 0))) return {};
    }
  }
  return members;
}

bool has_usual_name(const TopMember& member) {
  return std::ranges::count(kUsualListNames, folded_name(member.name)) > 0;
}

bool is_log_level(const TopMember& member) {
  return std::ranges::count(kLogFieldNames, folded_name(member.name)) > 0 && std::ranges::count(kLogLevels, folded_name(member.text)) > 0;
}

// An order with its items is a row. A response may carry the ID of its request.
bool identifies_a_row(const TopMember& member) {
  const std::string name = folded_name(member.name);
  if (name.find("request") != std::string::npos || name.find("trace") != std::string::npos) return false;
  return name == "id" || name == "uuid" || name.ends_with("_id") || member.name.ends_with("Id") || member.name.ends_with("ID");
}

}  // namespace

RecordList find_record_list(const SurveyInput& input, bool is_indented) {
  const TopMembers document = read_top_members(input);
  if (document.is_open()) return {.is_incomplete = is_indented || !document.has_several_lines()};
  const std::vector<TopMember>& members = document.members();
  std::vector<TopMember> lists;
  std::ranges::copy_if(members, std::back_inserter(lists), [](const TopMember& member) {
    return !member.name.empty() && is_utf8(member.name) && (member.start == "[{" || (member.start == "[]" && has_usual_name(member)));
  });
  if (std::ranges::any_of(lists, [](const TopMember& list) { return list.start == "[{" && has_usual_name(list); }))
    std::erase_if(lists, [](const TopMember& list) { return list.start != "[{" || !has_usual_name(list); });
  if (lists.empty()) return {};
  const std::string& name = lists.front().name;
  if (std::ranges::any_of(members, identifies_a_row))
    return {.note = fmt::format("The document has an ID, so it is one row. array_field={} loads that list instead.", name)};
  if (document.is_one_whole_line() && std::ranges::any_of(members, is_log_level))
    return {.note = fmt::format("The line has a log level, so it is one row. array_field={} loads that list instead.", name)};
  if (lists.size() > 1) {
    std::vector<Choice> choices(lists.size());
    std::ranges::transform(lists, choices.begin(), [](const TopMember& list) {
      return Choice{fmt::format("the rows are in \"{}\"", list.name), {"array_field=" + list.name}};
    });
    choices.push_back({"the document is one row", {"array_field=."}});
    return {.choices = std::move(choices), .may_start_log = document.is_one_whole_line()};
  }
  std::vector<std::string> others;
  for (const TopMember& member : members) {
    if (member.name != name) others.push_back(member.name);
  }
  return {.member = name,
          .note = fmt::format("The rows are the objects in \"{}\"{}{}. array_field=. loads the document as one row.", name,
                              others.empty() ? "" : ", without ", fmt::join(others, ", ")),
          .may_start_log = document.is_one_whole_line()};
}

}  // namespace sluice::readers
