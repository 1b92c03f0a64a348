// SPDX-License-Identifier: Apache-2.0
#include "file_identity.hpp"

#include <sys/stat.h>

namespace sluice::sqlite {

std::optional<FileIdentity::Inode> FileIdentity::current() const {
  struct stat file{};
  if (::stat(path_.c_str(), &file) != 0) return std::nullopt;
  return Inode(file.st_dev, file.st_ino);
}

}  // namespace sluice::sqlite
