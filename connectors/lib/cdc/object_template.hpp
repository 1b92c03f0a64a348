// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <sluice/json_writer.hpp>

namespace sluice::cdc {

// A JSON object with some columns of a row. Its text between the values is written once, which is faster than a JsonWriter for each row.
class ObjectTemplate {
 public:
  ObjectTemplate() = default;
  // `columns` has the positions of the members in `all`, whose items have a member `name`.
  template <typename Columns>
  ObjectTemplate(const Columns& all, const std::vector<std::size_t>& columns) {
    std::string text;
    JsonWriter json(text, JsonWriter::Text::kUnchecked);
    json.begin_object();
    for (const std::size_t column : columns) members_.push_back({column, std::exchange(json.key(all[column].name).next_value(), {})});
    json.end_object();
    end_ = text;
  }

  // Appends the object. `append_value` takes the position of a column, and must append one JSON value to `out`.
  template <typename AppendValue>
  void append(const AppendValue& append_value, std::string& out) const {
    for (const Member& member : members_) {
      out += member.before_value;
      append_value(member.column);
    }
    for (const char c : end_) out += c;
  }

 private:
  struct Member {
    std::size_t column;
    std::string before_value;
  };

  std::vector<Member> members_;
  std::string end_ = "{}";
};

}  // namespace sluice::cdc
