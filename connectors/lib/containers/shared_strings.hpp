// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "connectors/lib/containers/xml_part.hpp"

namespace sluice::containers {

// Collects the text of a string's runs, without the phonetic guides of Chinese and Japanese. The functions are those of XmlHandler.
class RichText {
 public:
  void open(std::string_view name);
  void close(std::string_view name);
  // Throws ContainerError if the string is too long.
  void text(std::string_view part);

  std::string value;

 private:
  bool is_in_text_ = false;
  bool is_phonetic_ = false;
};

// A workbook's table of strings. It grows with the rows, so it is kept on disk.
class SharedStrings final : public XmlHandler {
 public:
  explicit SharedStrings(const std::string& directory) : texts_(directory), entries_(directory) {}

  void open(std::string_view name, const XmlAttributes& /*attributes*/) override { current_.open(name); }
  void close(std::string_view name) override;
  void text(std::string_view part) override { current_.text(part); }

  // Adds UTF-8 that does not come from XML.
  void add(std::string_view text);
  [[nodiscard]] std::uint64_t size() const { return entries_.size() / sizeof(Entry); }
  // As append_text(). `index` is below size().
  bool append(std::uint64_t index, std::string& out);

 private:
  struct Entry {
    std::uint64_t offset;
    std::uint32_t size;
    std::uint32_t passes_for_value;
  };

  void store_buffer(bool passes_for_value);

  ScratchFile texts_;
  ScratchFile entries_;
  RichText current_;
  std::string buffer_;
};

}  // namespace sluice::containers
