// SPDX-License-Identifier: Apache-2.0
#include "source_position.hpp"

#include <charconv>
#include <utility>

namespace sluice::detail {
namespace {

constexpr std::string_view kPartsPrefix = "parts:";

void append_state_part(std::string& out, std::string_view name, std::string_view text) {
  out.append(name).append("=").append(std::to_string(text.size())).append(":").append(text).append(";");
}

// Consumes the next part if it has this name and is well-formed.
std::optional<std::string_view> take_state_part(std::string_view& rest, std::string_view name) {
  if (!rest.starts_with(name) || !rest.substr(name.size()).starts_with('=')) return std::nullopt;
  std::size_t size = 0;
  const char* const end = rest.data() + rest.size();
  const auto [at, error] = std::from_chars(rest.data() + name.size() + 1, end, size);
  const std::string_view tail(at, end);
  if (error != std::errc{} || tail.size() < 2 || size > tail.size() - 2 || tail[0] != ':' || tail[size + 1] != ';') return std::nullopt;
  rest = tail.substr(size + 2);
  return tail.substr(1, size);
}

bool take_position_part(std::string_view& rest, std::string_view name, PagePosition& out) {
  const auto text = take_state_part(rest, name);
  auto position = text ? PagePosition::decode(*text) : std::nullopt;
  if (!position) return false;
  out = *std::move(position);
  return true;
}

}  // namespace

std::string SourcePosition::encode() const {
  if (!pass && children.empty() && window.entries.empty()) return mark.encode();
  std::string out(kPartsPrefix);
  append_state_part(out, "mark", mark.encode());
  if (pass) {
    append_state_part(out, "token", pass->page_token);
    append_state_part(out, "top", pass->top.encode());
    append_state_part(out, "oldest", pass->oldest.encode());
    if (pass->before) append_state_part(out, "before", pass->before->to_string());
    if (pass->skips) append_state_part(out, "skips", "");
  }
  for (const Children& listing : children) {
    append_state_part(out, "children", listing.kind);
    append_state_part(out, "parent", listing.parent);
  }
  if (!children.empty()) append_state_part(out, "page", child_page.encode());
  if (!window.entries.empty()) append_state_part(out, "lookback", window.encode());
  return out;
}

std::optional<SourcePosition> SourcePosition::decode(std::string_view state) {
  if (!state.starts_with(kPartsPrefix)) {
    auto only_mark = PagePosition::decode(state);
    if (!only_mark) return std::nullopt;
    return SourcePosition{.mark = *std::move(only_mark)};
  }
  state.remove_prefix(kPartsPrefix.size());
  SourcePosition position;
  if (!take_position_part(state, "mark", position.mark)) return std::nullopt;
  if (const auto token = take_state_part(state, "token")) {
    FeedPass feed{.page_token = std::string(*token)};
    if (!take_position_part(state, "top", feed.top) || !take_position_part(state, "oldest", feed.oldest)) return std::nullopt;
    if (const auto before = take_state_part(state, "before")) {
      feed.before = Cursor::parse(*before);
      if (!feed.before) return std::nullopt;
    }
    feed.skips = take_state_part(state, "skips").has_value();
    position.pass = std::move(feed);
  }
  while (const auto kind = take_state_part(state, "children")) {
    const auto parent = take_state_part(state, "parent");
    if (!parent) return std::nullopt;
    position.children.push_back({.kind = std::string(*kind), .parent = std::string(*parent)});
  }
  if (!position.children.empty() && !take_position_part(state, "page", position.child_page)) return std::nullopt;
  if (const auto text = take_state_part(state, "lookback")) {
    auto window = LookbackWindow::decode(*text);
    if (!window) return std::nullopt;
    position.window = *std::move(window);
  }
  if (!state.empty()) return std::nullopt;
  return position;
}

}  // namespace sluice::detail
