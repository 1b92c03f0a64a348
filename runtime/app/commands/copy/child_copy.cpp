// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/child_copy.hpp"

#include <fcntl.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <fstream>

#include <fmt/format.h>

#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/lifeline.hpp"
#include "runtime/plugin/child_process.hpp"

namespace sluice::app {
namespace {

constexpr std::uint64_t kChildResultBytesMax = 256U << 20U;

// The copy of a killed parent may still write to the earlier file.
plugin::Fd create_child_output(const std::filesystem::path& file) {
  std::error_code ignored;
  std::filesystem::remove(file, ignored);
  return plugin::Fd(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
}

// Leaves the child to be reaped, so that its id stays valid for the signal.
void await_child_copy(pid_t child, const std::stop_token& stop) {
  const std::stop_callback interrupt(stop, [child] { ::kill(child, SIGTERM); });
  siginfo_t exit{};
  while (::waitid(P_PID, static_cast<id_t>(child), &exit, WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
}

Error child_copy_error(std::string_view errors, const siginfo_t& exit) {
  const std::string_view last = errors.substr(std::min(errors.rfind(R"({"error":)"), errors.size()));
  boost::system::error_code invalid;
  const boost::json::value report = boost::json::parse(last.substr(0, last.find('\n')), invalid);
  if (invalid) return {CopyErrc::kFailed, fmt::format("the copy {}; {}", plugin::how_it_ended(exit), plugin::last_words(errors))};
  const boost::json::value& told = value_field(report, "error");
  const std::string code = text_field(told, "code");
  const std::string message = text_field(told, "message");
  Error error(CopyErrc::kFailed, message);
  for (const CopyErrc each : {CopyErrc::kNotEmpty, CopyErrc::kRunning}) {
    if (code == error_info(each).name) error = Error(each, message);
  }
  const boost::json::value& context = value_field(told, "context");
  for (const auto& field : context.is_object() ? context.get_object() : boost::json::object())
    error.with(std::string(field.key()), text_field(context, field.key()));
  if (code != error.code() && value_field(context, "hint").is_null()) error.with("hint", text_field(told, "hint"));
  return error;
}

}  // namespace

Result<boost::json::value> run_child_copy(std::vector<std::string> arguments, const std::filesystem::path& directory,
                                          const std::stop_token& stop) {
  SLUICE_TRY(const std::filesystem::path program, files::own_program());
  arguments.insert(arguments.begin(), {program.string(), "copy", "--json"});
  const plugin::Fd input(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  const plugin::Fd output = create_child_output(directory / "child.out");
  const plugin::Fd errors = create_child_output(directory / "child.err");
  if (!output.is_open() || !errors.is_open()) return fail(errno_error(errno, "cannot create a file in " + directory.string()));
  SLUICE_TRY(const plugin::Pipe lifeline, plugin::make_pipe());
  SLUICE_TRY(const pid_t child,
             plugin::start_child(std::move(arguments), std::array{input.get(), output.get(), errors.get(), lifeline.read.get()}));
  if (!kill_group_on_hangup(lifeline.read.get(), child)) {
    const int cause = errno;
    plugin::end_child(child);
    return fail(errno_error(cause, "cannot set up the pipe of the copy's process"));
  }
  await_child_copy(child, stop);
  const siginfo_t exit = plugin::end_child(child);
  boost::system::error_code invalid;
  boost::json::value result = boost::json::parse(files::read(directory / "child.out", kChildResultBytesMax).value_or(""), invalid);
  if (exit.si_code == CLD_EXITED && exit.si_status == 0 && !invalid) return result;
  return fail(child_copy_error(files::read(directory / "child.err").value_or(""), exit));
}

std::vector<std::string> own_copy_arguments() {
  std::vector<std::string> words;
  std::ifstream command_line("/proc/self/cmdline");
  for (std::string word; std::getline(command_line, word, '\0');) words.push_back(word);
  // Only --json can precede the command's name.
  const auto name = std::ranges::find(words, "copy");
  return {name == words.end() ? name : std::next(name), words.end()};
}

}  // namespace sluice::app
