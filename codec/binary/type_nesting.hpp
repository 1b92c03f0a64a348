// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::format {

inline constexpr std::size_t kDescribedDepthMax = 20;
inline constexpr std::size_t kDescribedBytesMax = 32 << 10;  // the text travels in a header of each record

// Tracks the containers around the type that is being described.
class TypeNesting {
 public:
  template <typename Describe>
  std::string inside(const void* container, Describe describe) {
    if (open_.size() >= kDescribedDepthMax || name_bytes_ > kDescribedBytesMax || std::ranges::count(open_, container) > 0) return "json";
    open_.push_back(container);
    std::string text = describe();
    open_.pop_back();
    return text;
  }

  void append_member(std::string_view name, const std::string& type, std::string& members) {
    name_bytes_ += name.size() + 16;
    members += members.empty() ? "\"" : ",\"";
    for (const char c : name) members.append(c == '"' ? 2 : 1, c);
    members.append("\":").append(type);
  }

 private:
  std::vector<const void*> open_;
  std::size_t name_bytes_ = 0;
};

inline std::string only_struct(const std::string& type) {
  return type.starts_with("struct<") ? type : "";
}

}  // namespace sluice::format
