// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/array_text.hpp"

#include <algorithm>

namespace sluice::parquet {

std::optional<ArrayItems> split_array_text(std::string_view text) {
  if (!text.starts_with('{') || !text.ends_with('}')) return std::nullopt;
  text = text.substr(1, text.size() - 2);
  ArrayItems items;
  if (text.empty()) return items;
  for (std::size_t at = 0;; ++at) {
    if (at < text.size() && text[at] == '"') {
      std::string& item = items.emplace_back().emplace();
      for (++at; at < text.size() && text[at] != '"'; ++at) item += text[at] == '\\' && at + 1 < text.size() ? text[++at] : text[at];
      ++at;
    } else {
      const std::string_view item = text.substr(at, std::min(text.find_first_of(",{}\"", at), text.size()) - at);
      if (item.empty()) return std::nullopt;
      items.push_back(item == "NULL" ? std::nullopt : std::optional(std::string(item)));
      at += item.size();
    }
    if (at == text.size()) return items;
    if (at > text.size() || text[at] != ',') return std::nullopt;
  }
}

}  // namespace sluice::parquet
