// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include <sluice/os/file_descriptor.hpp>

#include "connectors/lib/readers/survey/survey_input.hpp"

struct XXH3_state_s;

namespace sluice::containers {

// The bytes that one container may expand to, together with the containers inside it.
class ExpansionLimit {
 public:
  explicit ExpansionLimit(std::uint64_t container_bytes);
  // Throws ContainerError.
  void take(std::uint64_t bytes);

 private:
  std::uint64_t limit_;
  std::uint64_t left_;
};

class SheetChoices;

// What the steps of unpacking one file share.
struct Workspace {
  std::string directory;
  std::stop_token stop;
  ExpansionLimit inflated;
  ExpansionLimit sheet_text;        // shared strings and empty cells make a sheet's text larger than its XML
  SheetChoices* choices = nullptr;  // null if all sheets are read with their default ranges
};

// A nameless file that is written and then read at any offset, in a few MiB of memory. The functions throw ContainerError.
class ScratchFile {
 public:
  explicit ScratchFile(std::string directory) : directory_(std::move(directory)) {}

  void append(std::string_view bytes);
  [[nodiscard]] std::uint64_t size() const { return stored_ + pending_.size(); }
  // Appends the bytes, which must exist, to `out`.
  void read(std::uint64_t offset, std::size_t count, std::string& out);

 private:
  struct Page {
    std::uint64_t number = UINT64_MAX;
    std::string bytes = {};
  };

  std::string directory_;
  FileDescriptor file_;
  std::uint64_t stored_ = 0;  // whole pages
  std::string pending_;
  std::vector<Page> cache_;
};

// A file in the workspace. Its name is a hash, so a member's name never becomes a path. The functions throw ContainerError.
class UnpackedFile {
 public:
  UnpackedFile(const Workspace& space, std::string shown);

  void append(std::string_view bytes);
  [[nodiscard]] readers::SurveyInput finish(std::string_view extension);

 private:
  struct HashDeleter {
    void operator()(XXH3_state_s* state) const;
  };

  void flush();

  const Workspace& space_;
  std::string shown_;
  std::string partial_;
  FileDescriptor file_;
  std::unique_ptr<XXH3_state_s, HashDeleter> hash_;
  std::string pending_;
  std::uint64_t size_ = 0;
};

}  // namespace sluice::containers
