// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <sluice/context.hpp>

#include "path_patterns.hpp"

namespace sluice::file_source {

// What the patterns match in all folders together, for readers that see one folder alone. Worker only.
//
// A file that has names in several folders is read in one of them: where it lies, not where a link leads to it; of equals the first in
// order. That depends on the names alone, so that all instances of the connector say the same.
class AllFolders {
 public:
  AllFolders(std::vector<std::string> paths, const std::vector<std::string>& exclude, const readers::Options& reading,
             const Context& context);

  // Looks anew. Folders with files to read, also with some that a rotation has just given a longer name.
  [[nodiscard]] std::set<std::string> with_files();
  // Of the last look.
  [[nodiscard]] const Listing& listing() const { return listing_; }
  // Whether the file is read in the folder where it has this name.
  [[nodiscard]] bool reads(const FileId& id, const std::string& path);

 private:
  using Homes = std::map<FileId, std::string>;  // the folders of files that have several names
  [[nodiscard]] static Homes homes_in(const Listing& listing);
  void look();

  const Context& context_;
  PathPatterns patterns_;
  PathPatterns rotated_;
  Listing listing_;
  Homes homes_;
  std::uint64_t next_look_ns_ = 0;
};

}  // namespace sluice::file_source
