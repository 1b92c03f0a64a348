// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/publication.hpp"

#include "runtime/app/commands/copy/input_files.hpp"

namespace sluice::app {

Result<void> CopyState::check_input_unchanged(const std::string& hint) const {
  if (job.paths.empty() || input_digest(job.paths).value_or("") == attempt.input) return {};
  return fail(copy_failure("source", "", "the input has changed during the copy", hint));
}

}  // namespace sluice::app
