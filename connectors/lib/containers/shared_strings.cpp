// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/shared_strings.hpp"

#include <array>
#include <bit>
#include <cstring>

#include "connectors/lib/containers/cell_text.hpp"
#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

// Excel allows 32,767 characters.
constexpr std::size_t kCellBytesMax = 1U << 20U;

}  // namespace

void RichText::open(std::string_view name) {
  is_phonetic_ = is_phonetic_ || name == "rPh";
  is_in_text_ = !is_phonetic_ && (name == "t" || name == "v");
}

void RichText::close(std::string_view name) {
  is_phonetic_ = is_phonetic_ && name != "rPh";
  is_in_text_ = false;
}

void RichText::text(std::string_view part) {
  if (!is_in_text_) return;
  value += part;
  if (value.size() > kCellBytesMax) throw ContainerError("a cell has more than the limit of 1 MiB of text", "Save the sheet as CSV.");
}

void SharedStrings::close(std::string_view name) {
  current_.close(name);
  if (name != "si") return;
  buffer_.clear();
  store_buffer(append_xml_text(current_.value, buffer_));
  current_.value.clear();
}

void SharedStrings::add(std::string_view text) {
  buffer_.clear();
  store_buffer(append_text(text, buffer_));
}

void SharedStrings::store_buffer(bool passes_for_value) {
  const auto bytes = std::bit_cast<std::array<char, sizeof(Entry)>>(
      Entry{texts_.size(), static_cast<std::uint32_t>(buffer_.size()), passes_for_value ? 1U : 0U});
  entries_.append({bytes.data(), bytes.size()});
  texts_.append(buffer_);
}

bool SharedStrings::append(std::uint64_t index, std::string& out) {
  buffer_.clear();
  entries_.read(index * sizeof(Entry), sizeof(Entry), buffer_);
  Entry entry{};
  std::memcpy(&entry, buffer_.data(), sizeof(entry));
  texts_.read(entry.offset, entry.size, out);
  return entry.passes_for_value != 0;
}

}  // namespace sluice::containers
