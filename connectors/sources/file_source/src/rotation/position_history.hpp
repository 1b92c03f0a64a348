// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "source_state.hpp"
#include "tracked_file.hpp"

namespace sluice::file_source {

// Positions of files that are not tracked at the moment. A file that returns, or a copy of it, continues from its position here.
class PositionHistory {
 public:
  // `missing`: the file disappeared and may have unread lines, so it is worth searching for.
  void add(const FilePosition& position, bool missing);
  void erase(const FileId& id);

  [[nodiscard]] bool has_inode(std::uint64_t inode) const { return !serials(by_inode_, inode).empty(); }
  [[nodiscard]] bool is_inode_missing(std::uint64_t inode) const { return any_missing(serials(by_inode_, inode)); }
  [[nodiscard]] bool has_family(std::uint32_t family) const;
  [[nodiscard]] bool has_point(std::uint32_t family, const Point& point) const;
  [[nodiscard]] std::set<std::uint32_t> missing_families() const;
  // The highest serial among the family's files that have delivered data, or 0.
  [[nodiscard]] std::uint64_t newest_serial(std::uint32_t family) const;

  // Removes and returns the position with the open file's inode and content. If the inode has other content now, the position is kept for
  // take_original. `devices` are the mounted ones; a position on any other device may have been renumbered by a remount.
  [[nodiscard]] std::optional<FilePosition> take_own(FoundFile& file, const std::set<std::uint64_t>& devices);
  // Removes and returns the furthest position in the open file's family whose content the file contains.
  [[nodiscard]] std::optional<FilePosition> take_original(FoundFile& copy);
  // The same, but the position stays.
  [[nodiscard]] std::optional<FilePosition> find_original(FoundFile& copy) const;

  // Forgets the oldest positions. At least `unseen_limit` stay, for files that could not be opened or listed.
  // Up to a limit, so do the newest position of each `active` family, which may yet be compressed, and all of the `pinned` families.
  void trim(const std::set<std::uint64_t>& devices, std::size_t unseen_limit, std::set<std::uint32_t> active,
            const std::set<std::uint32_t>& pinned);
  [[nodiscard]] std::vector<FilePosition> positions() const;

 private:
  using Index = std::set<std::pair<std::uint64_t, std::uint64_t>>;  // key and serial

  [[nodiscard]] static std::vector<std::uint64_t> serials(const Index& index, std::uint64_t key);
  [[nodiscard]] bool any_missing(const std::vector<std::uint64_t>& candidates) const;
  FilePosition take(std::uint64_t serial);

  std::map<std::uint64_t, FilePosition> by_serial_;
  Index by_inode_;
  Index by_family_;
  std::set<std::uint64_t> missing_;
};

}  // namespace sluice::file_source
