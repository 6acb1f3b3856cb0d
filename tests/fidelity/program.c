/* program PORT START CRASHES CRASH_AFTER IGNORES_SIGTERM [NEEDED_PORT]
   This is the web server of the drawn applications (applications.py). */
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

static const char ANSWER[] = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
enum { MOST_CONNECTIONS = 512 };

static void end_at_once(int signal_number) {
    (void)signal_number;
    _exit(0);
}

static void wait_for(const char *seconds) { poll(NULL, 0, (int)(1000 * atof(seconds))); }

/* Each start adds a byte to a file that lasts as long as the pod. */
static long number_of_this_start(void) {
    int file = open("/starts/count", O_WRONLY | O_CREAT | O_APPEND, 0666);
    return write(file, ".", 1) == 1 ? lseek(file, 0, SEEK_CUR) : 0;
}

static int listen_at(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1024) != 0) exit(2);
    return listener;
}

static int is_served_on_localhost(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    int is_served = connect(connection, (struct sockaddr *)&address, sizeof address) == 0;
    close(connection);
    return is_served;
}

static void answer(int connection, int needed_port) {
    char request[2048];
    if (recv(connection, request, sizeof request, 0) > 0 && (!needed_port || is_served_on_localhost(needed_port)))
        send(connection, ANSWER, sizeof ANSWER - 1, MSG_NOSIGNAL);
    close(connection);
}

int main(int count, char **words) {
    if (count < 6) return 2;
    int needed_port = count > 6 ? atoi(words[6]) : 0;
    signal(SIGTERM, atoi(words[5]) ? SIG_IGN : end_at_once);
    if (atoi(words[3]) > 0 && number_of_this_start() <= atoi(words[3])) {
        wait_for(words[4]);
        return 1;
    }
    wait_for(words[2]);
    struct pollfd sockets[MOST_CONNECTIONS] = {{listen_at(atoi(words[1])), POLLIN, 0}};
    for (int used = 1;;) {
        if (poll(sockets, used, -1) < 0) continue;
        for (int at = used - 1; at > 0; at--) {
            if (!sockets[at].revents) continue;
            answer(sockets[at].fd, needed_port);
            sockets[at] = sockets[--used];
        }
        int connection = used < MOST_CONNECTIONS ? accept(sockets[0].fd, NULL, NULL) : -1;
        if (connection >= 0) sockets[used++] = (struct pollfd){connection, POLLIN, 0};
    }
}
