// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/child_copy.hpp"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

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

namespace sluice::app {
namespace {

constexpr const char* kChildOutputFile = "child.out";
constexpr const char* kChildErrorsFile = "child.err";
constexpr std::uint64_t kChildResultBytesMax = 256U << 20U;

// The copy of a killed parent may still write to the earlier file.
plugin::Fd create_child_output(const std::filesystem::path& file) {
  std::error_code ignored;
  std::filesystem::remove(file, ignored);
  return plugin::Fd(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
}

}  // namespace

Result<ChildCopy> ChildCopy::start(std::vector<std::string> arguments, const std::filesystem::path& directory, bool is_json) {
  SLUICE_TRY(const std::filesystem::path program, files::own_program());
  if (is_json) arguments.insert(arguments.begin(), "--json");
  arguments.insert(arguments.begin(), {program.string(), "copy"});
  const plugin::Fd input(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  const plugin::Fd output = create_child_output(directory / kChildOutputFile);
  const plugin::Fd errors = create_child_output(directory / kChildErrorsFile);
  if (!output.is_open() || !errors.is_open()) return fail(errno_error(errno, "cannot create a file in " + directory.string()));
  SLUICE_TRY(plugin::Pipe lifeline, plugin::make_pipe());
  const std::array descriptors{input.get(), output.get(), is_json ? errors.get() : STDERR_FILENO, lifeline.read.get()};
  SLUICE_TRY(const pid_t child, plugin::start_child(std::move(arguments), descriptors));
  if (kill_group_on_hangup(lifeline.read.get(), child)) return ChildCopy(child, std::move(lifeline), directory);
  const int cause = errno;
  plugin::end_child(child);
  return fail(errno_error(cause, "cannot set up the pipe of the copy's process"));
}

boost::json::value ChildCopy::output_in(const std::filesystem::path& directory) {
  boost::system::error_code invalid;
  return boost::json::parse(files::read(directory / kChildOutputFile, kChildResultBytesMax).value_or(""), invalid);
}

Result<void> ChildCopy::replace_output(const std::filesystem::path& directory, const boost::json::value& output) {
  return files::write_atomically(directory / kChildOutputFile, boost::json::serialize(output), 0600);
}

// Leaves the child to be reaped, so that its id stays valid for a signal.
void ChildCopy::await() const {
  siginfo_t exit{};
  while (::waitid(P_PID, static_cast<id_t>(id_), &exit, WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
}

Error ChildCopy::error(const siginfo_t& exit) const {
  const std::string text = files::read(directory_ / kChildErrorsFile).value_or("");
  const std::string_view errors = text;
  const std::string_view last = errors.substr(std::min(errors.rfind(R"({"error":)"), errors.size()));
  boost::system::error_code invalid;
  const boost::json::value report = boost::json::parse(last.substr(0, last.find('\n')), invalid);
  const std::string ending = "the copy " + plugin::how_it_ended(exit);
  if (invalid) return {CopyErrc::kFailed, errors.empty() ? ending : fmt::format("{}; {}", ending, plugin::last_words(errors))};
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

Result<boost::json::value> run_child_copy(std::vector<std::string> arguments, const std::filesystem::path& directory,
                                          const std::stop_token& stop) {
  SLUICE_TRY(const ChildCopy child, ChildCopy::start(std::move(arguments), directory, /*is_json=*/true));
  {
    const std::stop_callback interrupt(stop, [&] { ::kill(child.id(), SIGTERM); });
    child.await();
  }
  const siginfo_t exit = child.finish();
  boost::json::value result = ChildCopy::output_in(directory);
  if (exit.si_code == CLD_EXITED && exit.si_status == 0 && !result.is_null()) return result;
  return fail(child.error(exit));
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
