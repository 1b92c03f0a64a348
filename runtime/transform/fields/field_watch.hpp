// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

// Remembers whether one path of a step has ever found its field. Until it has, it looks for the name that the user may have meant.
class FieldWatch {
 public:
  explicit FieldWatch(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] bool was_found() const { return found_; }
  void allow_missing() { may_be_missing_ = true; }
  // Reports a missing field of a change event's document only if that document has a similar one. Documents have optional fields.
  void allow_missing_in_documents() { allows_documents_ = true; }

  void found() { found_ = true; }
  // `root` is the payload or the metadata in which `segments` matched nothing.
  void missed(const Value& root, Path::Segments segments, Arena& arena);
  // Empty if nothing has happened since the last call. The caller adds the step.
  [[nodiscard]] std::optional<FieldReport> take_report();

 private:
  std::string path_;
  std::string similar_;
  std::uint64_t misses_ = 0;
  std::uint64_t unreported_ = 0;
  bool found_ = false;
  bool reported_found_ = false;
  bool may_be_missing_ = false;
  bool allows_documents_ = false;
};

}  // namespace sluice::transform
